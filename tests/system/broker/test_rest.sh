#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The interface for programs, with a real broker, worker and Redis: rest.py
# drives it and holds every answer against the OpenAPI document that is served.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"

"$PYTHON" -c 'import jsonschema' 2>/dev/null ||
    fail "it takes python3-jsonschema (deploy/packages test)"
cat >"$tmp/worker.json" <<END
{"groups": ["main", "side"],
 "tasks": {"echo": {"exec": ["echo", "{args.0}"]},
           "value": {"exec": ["sh", "$tmp/value.sh"]},
           "fail": {"exec": ["sh", "-c", "echo '<script>broken</script>' >&2; exit 3"]},
           "order": {"child": ["$PYTHON", "$here/workflow_child.py"], "processes": 1, "cwd": "$tmp"},
           "nap": {"exec": ["sleep", "{args.0}"]}}}
END
cat >"$tmp/value.sh" <<'END'
echo '{"password":"p","n":[1,{"token":2}]}' >&$STINT_RESULT_FD
END
start_reaper
worker one
worker two
test_redis HSET '{stint:side}:session_heads' chat/1 '1800000000000 0 22 0' >/dev/null
test_redis HSET '{stint:side}:session_values' chat/1 '{"result":{"token":1}}' >/dev/null
broker hiding --hide token,password
hiding=$url
broker broker
broker=$broker_pid
timeout 240 "$PYTHON" "$here/broker/rest.py" "$url" "$hiding" \
    >"$tmp/rest.out" 2>&1 || fail "$(tail -n 40 "$tmp/rest.out")"
cat "$tmp/rest.out"
kill -0 "$broker" || fail "the broker is gone"
fsck_clean
kill "$broker"
wait "$broker"
equal "the broker ends well" 0 $?
forget "$broker"
passed
