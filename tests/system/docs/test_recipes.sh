#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The examples for Python, Node.js and their frameworks work from the archives.
# To try another version of a language, put it first on PATH.
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
. "$here/archives_lib.sh"
export NEXT_TELEMETRY_DISABLED=1 NEXT_IGNORE_INCORRECT_LOCKFILE=1

archives_install flask "wasmoon-lua5.1 express react react-dom next redis"
cp -r "$root/docs/examples" "$tmp/examples"
redis_up
redis_wait

enter() {
    cd "$tmp/examples/$1" || fail "no example $1"
    echo "# $1"
}

echo 'one two two three' >"$tmp/text"
enter python
start worker "$STINT" worker --config worker.json
exits "it runs" 0 python3 queue_one.py "$tmp/text"
equal "its result" "COMPLETED [['two', 2], ['one', 1]]" "$out"
stop_started
enter node
start worker "$STINT" worker --config worker.json
exits "it runs" 0 node queue_one.mjs "$tmp/text"
equal "its result" 'COMPLETED "three"' "$out"
stop_started

# ---- README.md, and all parts of each package together -------------------------

cd "$tmp" || fail "no directory"
sed -n '/^# tasks.py/,/^```/p' "$root/README.md" | sed '$d' >tasks.py
start worker "$STINT" worker --python tasks
exits "README.md" 0 python3 tasks.py
exits "stint why" 0 "$STINT" why orders
contains "says when the task is due" "QUEUED: It is due in" "$out"
exits "run-now" 0 "$STINT" run-now orders
has_run() { [ "$(field times_run orders)" = 1 ]; }
until_true 30 "the task runs" has_run
exits "stop-task" 0 "$STINT" stop-task orders
stop_started

cp "$here"/docs/tour.{py,mjs} .
sed -E "s/^import (.*) from (.*);/const \1 = require(\2);/" tour.mjs >tour.cjs
# tour INTERPRETER FILE OPTIONS OF THE WORKER...
tour() {
    exits "$2 without Redis" 0 env -u STINT_URL "$1" "$2" testing
    start worker "$STINT" worker --processes 1 --concurrency 100 "${@:3}"
    exits "$2 with a worker" 0 "$1" "$2" worker
    stop_started
    R FLUSHALL >/dev/null
}
tour python3 tour.py --python tour
tour node tour.mjs --node ./tour.mjs
tour node tour.cjs --node ./tour.cjs

# ---- The same two routes in three frameworks ----------------------------------

port=$(free_port)
ask() {
    curl -s --noproxy '*' "http://127.0.0.1:$port$1" "${@:2}"
}
# routes_work OPTIONS OF THE WORKER...
routes_work() {
    local id
    until_true 30 "it listens" ask / -o /dev/null
    id=$(ask /counts --json '{"text": "a b c"}' | json_field id)
    equal "the task waits" QUEUED "$(ask "/counts/$id" | json_field status)"
    start worker "$STINT" worker "$@"
    exits "the task completes" 0 "$STINT" wait "$id"
    equal "its result" 3 "$(ask "/counts/$id" | json_field result)"
    equal "an unknown id" 404 "$(ask /counts/no -o /dev/null -w '%{http_code}')"
    stop_started
}

enter flask
start web flask run --port "$port"
routes_work --python app

enter express
start web env PORT="$port" node app.cjs
routes_work --node ./tasks.cjs

enter next
# Next evaluates tasks.mjs once more for a route of its other router.
mkdir -p pages/api
echo "import {countWords} from '../../tasks.mjs';
export default (_, response) => response.send(countWords.name);" \
    >pages/api/name.js
next=$tmp/node_modules/.bin/next
env -u STINT_URL "$next" build >"$tmp/web.log" 2>&1 || fail "next build"
start web "$next" start --hostname 127.0.0.1 --port "$port"
until_true 30 "it listens" ask /counts/no -o /dev/null
equal "the other router" count_words "$(ask /api/name)"
routes_work --node ./tasks.mjs
passed
