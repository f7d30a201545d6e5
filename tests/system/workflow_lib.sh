# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For tests of workflows that workflow_child.py runs. Sourced behind lib.sh.
cd "$tmp" || fail "no directory"
cat >worker.json <<END
{"concurrency": 1, "tasks": {"*": {"child": ["python3", "$here/workflow_child.py"]}}}
END
s() {
    "$STINT" "$@" >/dev/null || fail "$*"
}
# listed NAME ID: a field of a task, without reading its steps
listed() {
    "$STINT" list --id "$2" --json | json_field "$1"
}
# ends STATUS ID
ends() {
    timeout 120 "$STINT" wait "$2" >/dev/null 2>&1
    equal "$2 ends" "$1" "$(listed status "$2")"
}
# of ID EXPRESSION: prints an expression of Python about the task t and its steps
of() {
    "$STINT" task-status --json --output "$1" | python3 -c '
import json, sys
t = json.load(sys.stdin)
steps = {step["name"]: step for step in t.get("steps", [])}
print(eval(sys.argv[1]))' "$2"
}
# waits_at ID STEP: has the workflow paused at that step?
waits_at() {
    [[ $("$STINT" task-status "$1") =~ status\ +QUEUED.*$'\n'$2\ +WAITING ]]
}
# did ID: the steps whose work the workflow has done
did() {
    awk -v id="$1" '$1 == id {print $2}' did | xargs
}
# Has the workers run workflow_tasks.py instead, and lets Python and Node.js connect.
with_python_workflows() {
    s stats # starts the embedded Redis
    export STINT_URL=${STINT_URL:-unix://$STINT_HOME/redis/redis.sock}
    export PYTHONPATH=$here/../../client/python:$here NODE_PATH=$NODE_MODULES
    STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
    export STINT_LIBRARY
    cat >worker.json <<END
{"concurrency": 1, "tasks": {"*": {"setenv": {"PYTHONPATH": "$PYTHONPATH"},
 "child": ["python3", "-B", "-m", "stint", "workflow_tasks"]}}}
END
}
