#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Outside its workflow, a stand-in shows only its class: in C, Python and Node.js.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/workflow_lib.sh
. "$here/workflow_lib.sh"
with_python_workflows

# shown_by LANGUAGE ID: the values of its steps, as compact JSON
shown_by() {
    case $1 in
    c) of "$2" 'json.dumps([s["result"] for s in t["steps"]], separators=(",", ":"))' ;;
    python) python3 -B -c 'import json, stint, sys
print(json.dumps([s["result"] for s in stint.Client().task_steps(sys.argv[1])],
                 separators=(",", ":")))' "$2" ;;
    node) node -e 'const client = new (require(process.argv[1]).Client)();
client.taskSteps(process.argv[2]).then((steps) =>
    console.log(JSON.stringify(steps.map((s) => s.result)))).finally(() => client.close());
' "$here/../../client/node/index.cjs" "$2" ;;
    esac
}

s queue-task texts --id texts
s worker --config worker.json --drain 2>>worker.log
ends COMPLETED texts
equal "the workflow reads the token" True "$(of texts 't["result"]')"
# shellcheck disable=SC2016 # $stint is a key
for language in c python node; do
    equal "$language shows the class of a client, and keeps the user's data" \
        '[{"by":[{"$stint":["fields","workflow_tasks.Sms"]}],"n":1},{"$stint":["fields","a","b"]}]' \
        "$(shown_by $language texts)"
done
passed
