#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The examples for Python, Node.js and their frameworks work from the archives.
# To try another version of a language, put it first on PATH.
. "$(dirname "$0")/lib.sh"
. "$here/redis_lib.sh"
. "$here/archives_lib.sh"
export NEXT_TELEMETRY_DISABLED=1 NEXT_IGNORE_INCORRECT_LOCKFILE=1

case $(node --version) in
v18.*) modules="next@15 redis@4" ;;
*) modules="next redis" ;;
esac
archives_install "flask fastapi uvicorn django" \
    "wasmoon-lua5.1 express react react-dom $modules"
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
exits "README.md" 0 sh -c "$(grep '^    python3 -c' "$root/README.md")"
equal "its result" 3 "$out"
stop_started

cp "$here"/tour.{py,mjs} .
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

# ---- The same two routes in four frameworks -----------------------------------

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

enter fastapi
start web uvicorn app:app --port "$port"
routes_work --python app --concurrency 100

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

# ---- Django -------------------------------------------------------------------

enter django
export DJANGO_SETTINGS_MODULE=settings
# in_django WHAT CODE
in_django() {
    exits "$1" 0 python3 -m django shell -v 0 -c "
from django.db import transaction
from shop.models import Order, Outbox
from shop.orders import place
$2"
}
# relay WHAT QUEUED
relay() {
    exits "relay" 0 python3 -m django relay
    equal "$1" "$2" "$(count_status QUEUED)"
}
exits "migrate" 0 python3 -m django migrate --run-syncdb
in_django "an order that is rolled back" "
with transaction.atomic():
    place('milk')
    transaction.set_rollback(True)"
relay "it queues nothing" 0

redis_kill
in_django "an order while Redis is away" "place('rice')"
redis_up
redis_wait
relay "the outbox has kept its task" 1
relay "it is queued once" 1
R FLUSHALL >/dev/null
relay "it is queued again when Redis has lost it" 1

in_django "an order" "place('tea')"
equal "the commit queues a task" 2 "$(count_status QUEUED)"
relay "the relay queues the other" 3
start worker "$STINT" worker --python worker
until_true 30 "all complete" completed 3
relay "nothing is queued again" 0
in_django "the database" "print(Outbox.objects.count(),
    *Order.objects.values_list('item', 'is_confirmed', 'is_shipped'))"
equal "the outbox is empty, and both are shipped" \
    "0 ('rice', False, True) ('tea', True, True)" "$out"
stop_started
passed
