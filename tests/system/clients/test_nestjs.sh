#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# docs/examples/nestjs, from the archive, survives a restart of its database, a bad
# deployment, a timeout and a SIGTERM. Every log line is on the worker's output, and
# only the task that times out fails.
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
. "$here/archives_lib.sh"
. "$here/clients/npm_lib.sh"
. "$here/postgres_lib.sh"

cp -r "$root/docs/examples/nestjs" "$tmp/shop"
npm_install "$tmp/shop"
cp "$here/clients/nestjs_scopes.ts" src/scopes.ts
exits "it compiles" 0 npm run build
redis_up
redis_wait
postgres_up
PORT=$(free_port)
export PORT

ask() {
    curl -sf --noproxy '*' "http://127.0.0.1:$PORT/orders$1" "${@:2}"
}
listens() {
    curl -s --noproxy '*' -o /dev/null "http://127.0.0.1:$PORT/"
}
# launch NAME COMMAND...: stdout to NAME.out.log, stderr to NAME.log; its pid to $launched
launch() {
    "${@:2}" >>"$tmp/$1.out.log" 2>>"$tmp/$1.log" </dev/null &
    launched=$!
    pids+=("$launched")
}
# terminate PID
terminate() {
    kill -TERM "$1"
    ended "$1" 30
}
worker_up() {
    launch worker node_modules/.bin/stint worker --node dist/worker.js --concurrency 20 \
        --processes 1 --shutdown 0.5 --grace 60
    worker_pid=$launched
}
# confirm ID SECONDS [OPTIONS AS JSON]: queues a task for order 1 that takes so long
confirm() {
    echo "{\"id\": \"$1\", \"function\": \"shop.orders.service.confirm\", \"args\": [{\"id\": 1,
        \"at\": \"2030-01-01T00:00:00Z\", \"mailSeconds\": $2}]${3:+, $3}}" | tr -d '\n' |
        "$STINT" queue-task --file - >/dev/null || fail "queueing $1"
}
# logged NAME TEXT...: how many lines of its stdout have all the texts
logged() {
    local lines text
    lines=$(<"$tmp/$1.out.log")
    for text in "${@:2}"; do
        lines=$(grep -F -- "$text" <<<"$lines")
    done
    grep -c . <<<"$lines"
}
has_logged() {
    [ "$(logged "$@")" -gt 0 ]
}
messages() {
    grep -oP '"msg":"\K[^"]*' "$tmp/$1.out.log"
}
# completes ID FAILURES
completes() {
    exits "$1 completes" 0 "$STINT" wait "$1"
    equal "$1 lost $2 attempts" "$2" "$(field times_failed "$1")"
}

# ---- An order -----------------------------------------------------------------

launch web node dist/main.js
web=$launched
until_true 30 "it listens" listens
worker_up
id=$(ask '' --json '{"item": "tea"}' -H 'x-request-id: r1' | json_field task)
completes "$id" 0
program_is_below node_modules/stint
contains "the order is confirmed" '"confirmed":"2' "$(ask /1)"
until_true 10 "its lines are on the worker's output, with task and request" \
    has_logged worker "\"stint_task_id\":\"$id\"" '"request_id":"r1"' leaving
contains "and in its own" '"msg":"confirming"' "$("$STINT" task-status "$id" --output)"

# ---- The database restarts ----------------------------------------------------

postgres_down
until_true 10 "the pool hears of it" has_logged worker "an idle connection is lost"
confirm away 0 '"retry_failed": 1000, "retry_delay": 0.5'
until_true 10 "a task meanwhile is tried again" has_logged worker '"away"' '"stint_attempt":2'
postgres_up
exits "it completes" 0 "$STINT" wait away
confirm back 0
completes back 0

# ---- A timeout ----------------------------------------------------------------

confirm beside 3
confirm slow 600 '"timeout": 0.5, "retry_failed": 0'
until_true 10 "a task times out" has_status TIMEOUT slow
until_true 10 "it has cleaned up" has_logged worker '"slow"' '"cancelled":true'
completes beside 0
equal "its neighbour ran once" 1 "$(logged worker '"beside"' confirming)"

# ---- A deployment that does not load ------------------------------------------

mv dist/database.js database.js
kill -HUP "$worker_pid"
until_true 30 "the reload is refused" grep -q "event=reload.*refused" "$tmp/worker.log"
confirm old 0
completes old 0
tries=$(grep -c "Cannot find module.*again_s" "$tmp/worker.log")
kill -KILL "$(grep -F '"old"' "$tmp/worker.out.log" | json_field pid)" || fail "no child"
# has_tried N: so many processes have failed to load
has_tried() {
    [ "$(grep -c "Cannot find module.*again_s" "$tmp/worker.log")" -ge "$1" ]
}
until_true 30 "a new process does not load either" has_tried $((tries + 1))
for n in 1 2 3 4 5; do
    confirm "waits$n" 0
done
until_true 30 "nor does the next" has_tried $((tries + 2))
mv database.js dist
for n in 1 2 3 4 5; do
    completes "waits$n" 0
done

# ---- SIGTERM ------------------------------------------------------------------

confirm long 600 '"timeout": 900'
until_true 10 "a long task runs" has_logged worker '"long"' confirming
terminate "$worker_pid"
equal "the worker ends well" 0 "$ended_status"
equal "the run cleans up, and then onModuleDestroy runs" "leaving,the pool is closed" \
    "$(messages worker | tail -n 2 | paste -sd,)"
equal "the task waits again" "QUEUED 0" "$(field status long) $(field times_failed long)"
exits "it is removed" 0 "$STINT" delete-task long
equal "each run has logged its beginning and its end" \
    "$(logged worker confirming)" "$(logged worker leaving)"
terminate "$web"

# ---- The worker inside the web process ----------------------------------------

launch inside env WORKER=inside node dist/main.js
web=$launched
confirm inside 2
until_true 30 "a task runs in the web process" has_logged inside '"inside"' "\"pid\":$web,"
program_is_below node_modules/stint
terminate "$web"
completes inside 0
equal "the run ends, and then onModuleDestroy runs" "confirming,leaving,the pool is closed" \
    "$(messages inside | paste -sd,)"
equal "no task has failed" 0 "$(count_status FAILED)"

exits "providers of every kind and scope" 0 node dist/scopes.js
postgres_down
fsck_clean
passed
