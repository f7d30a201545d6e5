#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Commands and requests with odd values, filters and limits.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"
cd "$tmp" || fail "no directory"
cat >worker.json <<'END'
{"tasks": {"braces": {"exec": ["sh", "-c", "exec echo \"{$1}\"", "-", "{args.0}"]}}}
END

# shellcheck disable=SC2016
exits "a service without STINT_URL" 0 \
    sh -c 'SYSTEMD_EXEC_PID=$$ exec "$STINT" stats'
contains "is warned" "STINT_URL is not set" "$errout"

exits "a small number as a time" 2 "$STINT" queue-task braces --start-time 1
contains "is refused" "is before 1990" "$errout"
exits "also in a filter" 2 "$STINT" list --from 1
exits "times as 0 and a large number" 0 "$STINT" queue-task braces \
    --id old --args '["x"]' --start-time 0 --stop-time 99999999999
contains "bring a warning" "the time 99999999999 means seconds since 1970" "$errout"
equal "and mean that" 5138-11-16T09:46:39.000Z "$(field stop_time old)"
exits "null as the data of a signal" 2 "$STINT" signal old --data null
contains "is refused" "must not be null" "$errout"

exits "an empty filter that destroys nothing" 2 \
    "$STINT" disable-task --matching --function braces --tag "" --yes
contains "is refused" "--tag has no value" "$errout"
exits "also as the only one" 2 "$STINT" enable-task --matching --tag "" --yes

broker main
# act ACTION: prints the answer to a request with empty fields in its filter.
act() {
    curl -s -H 'Content-Type: application/json' \
        -d '{"action": "'"$1"'", "filter": {"function": "braces", "tag": "",
             "error": null, "scheduled": false}}' "$url/api/v1/tasks/actions"
}
contains "HTTP refuses empty fields for delete" "has no value" "$(act delete)"
contains "and for enable" "has no value" "$(act enable)"
for route in "" /autoscale /events/stream; do
    head=$(curl -s -I "$url/api/v1$route?_=1")
    contains "HTTP refuses an unknown parameter of /api/v1$route" "400 Bad" "$head"
done
contains "HTTP refuses the filter {}" "filter: is empty" "$(
    curl -s -i -H 'Content-Type: application/json' "$url/api/v1/tasks/actions" \
        -d '{"action": "stop", "filter": {}, "dry_run": true}')"
equal "HTTP refuses a small number as a time" 400 \
    "$(curl -s -o answer -w '%{http_code}' "$url/api/v1/tasks?from=1")"
contains "HTTP refuses null as the data of a signal" "must not be null" "$(
    curl -s -H 'Content-Type: application/json' -d '{"data": null}' "$url/api/v1/tasks/old/signal")"
python3 -c 'print("{\"function\":\"f\",\"args\":[" + "{}," * 5000000 + "!]}")' >huge.jsonl
contains "a line that is too large is refused before it is parsed" "too big" "$(
    curl -s -H 'Content-Type: application/x-ndjson' --data-binary @huge.jsonl "$url/api/v1/tasks/bulk")"

exits "a worker with too few files for its slots" 0 \
    sh -c 'ulimit -n 256; exec "$@"' - \
    "$STINT" worker --config worker.json --concurrency 100 --drain
contains "warns" "event=open_files" "$errout"
exits "and has run the task" 0 "$STINT" task-status old --output
contains "with a value in braces" "{x}" "$out"

exits "--node twice" 2 "$STINT" worker --node one.mjs --node other.mjs --drain
contains "is refused" "--node is given twice" "$errout"
passed
