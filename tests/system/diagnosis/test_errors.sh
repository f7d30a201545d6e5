#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Encrypted failures are grouped by error, and changed together. Two brokers send
# each alert once, also when the sender is killed while the cause lasts.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"
cd "$tmp" || exit 1

cat >worker.json <<'END'
{"groups": ["main", "other"], "tasks": {"fine": {"exec": ["true"]},
 "pay": {"exec": ["sh", "-c", "seq 2000; echo \"$0\" >&2; exit 1", "{args.0}"]},
 "ship": {"exec": ["sh", "-c", "echo \"$0\" >&2; exit 1", "{args.0}"]}}}
END
fails() { # FUNCTION ERROR [options]
    local id
    id=$("$STINT" queue-task "$1" --args "[\"$2\"]" "${@:3}") || fail "$1 is not queued"
    until_true 10 "$1 fails" has_status FAILED "$id"
}
counts() { "$STINT" errors --json "$@" | grep -oE '"count": ?[0-9]+' | tr -dc '0-9\n' | xargs; }
notes() { redis-cli -s "$STINT_HOME/redis/redis.sock" HGET '{stint}:readers' alerts:h; }
noted() { notes | grep -q "$1"; }
sent() { grep -qs "$1" received; }

export STINT_KEY_FILE=$tmp/keys
exits "a key" 0 "$STINT" key add
equal "no failure, no row" "" "$("$STINT" errors)"
start_reaper
worker w
fails pay "card 17 declined"
fails pay "card 4242 declined" --group other
fails pay "card 5 declined" --id latest
fails pay "no route"
fails ship "card 17 declined"
equal "a row for each function and error" "3 1 1" "$(counts)"
equal "of a group" 1 "$(counts --group other)"
equal "without the key, for each function" "4 1" "$(keyless counts)"
contains "a chart and the latest error" "_#  exit status 1: card 5 declined" "$("$STINT" errors)"
these=(--function pay --error-digest "$("$STINT" errors --json | json_field error_digest)")
equal "the tasks of a row" 3 "$("$STINT" list "${these[@]}" | wc -l)"
exits "half a digest" 2 "$STINT" list --error-digest abc
exits "they are requeued" 0 "$STINT" requeue-task --matching "${these[@]}" --yes
failed_again() { [ "$(counts)" = "3 1 1" ] && [ "$(grep -c event=report w.log)" = 8 ]; }
until_true 10 "only these three fail again" failed_again
exits "they are deleted" 0 "$STINT" delete-task --matching "${these[@]}" --yes
equal "the others stay" "1 1" "$(counts)"
exits "a task that completes" 0 "$STINT" queue-task fine --id fine --wait
exits "a requeue without a status" 0 "$STINT" requeue-task --matching --function fine --dry-run
contains "leaves it out" "0 tasks would be" "$out"
exits "a task that expires after a failed run" 1 "$STINT" queue-task "${these[1]}" --id late \
    --retry-failed -1 --retry-delay 600 --stop-time +3s --wait
exits "is requeued without a status" 0 "$STINT" requeue-task --matching --id late --dry-run
contains "as a failed one" "1 task would be" "$out"
exits "and deleted" 0 "$STINT" delete-task late

# ---- Alerts --------------------------------------------------------------------

echo 200 >answer
python3 "$here/webhook_receiver.py" . none >receiver.log 2>&1 </dev/null &
pids+=("$!")
until_true 20 "the receiver runs" test -s port
hook() { echo '{"webhooks": [{"name": "h", "url": "http://127.0.0.1:'"$(cat port)"'/", "alerts": '"$1}]}"; }
for wrong in '{}' true '{"failure_rate": 20}' '{"wait": 5}' '{"new_error": 1}' \
    '{"wait_s": 5, "wait_for": []}' '{"wait_s": 5, "wait_for": ["limit", "limits"]}' \
    '{"wait_s": 5}, "statuses": ["FAILED"]'; do
    exits "alerts: $wrong" 2 "$STINT" broker --listen 127.0.0.1:0 --config <(hook "$wrong")
    contains "says where" "webhook h: alerts" "$errout"
done
hook '{"new_error": true, "failure_rate": 0.5, "min_failures": 3, "wait_s": 1, "every_s": 1},
    "groups": ["main", "unserved", "paused"]' >broker.json
broker a --config broker.json
first=$broker_pid
until_true 10 "it has looked" noted '"at"'
broker b --config broker.json --hide error
contains "--hide" '"error":"(hidden)"' "$(curl -s "$url/api/v1/errors")"

exits "a group is paused" 0 "$STINT" group paused --pause --new
exits "a task waits there" 0 "$STINT" queue-task fine --group paused
exits "and one has no worker" 0 "$STINT" queue-task fine --group unserved --id waits
fails pay "no route"
fails pay "not watched" --group other
fails pay "disk 1 full"
until_true 10 "a new error" sent 'New error in pay: exit status 1: disk 1 full'
until_true 10 "a long wait" noted long_wait/unserved
rate_is_high() { fails pay "disk 2 full" >/dev/null; sleep 1; noted failure_rate/main; }
until_true 40 "a failure rate" rate_is_high

kill_hard "$first"
fails pay "disk 3 full"
fails ship "secret"
until_true 20 "the other broker goes on" sent 'New error in ship: (hidden)'
exits "the wait ends" 0 "$STINT" delete-task waits
yes '{"function": "fine"}' | head -n 200 >tasks.jsonl
exits "tasks complete" 0 "$STINT" queue-task --file tasks.jsonl
until_true 10 "the wait is resolved" sent long_wait/unserved/resolved
until_true 40 "the rate is resolved" sent failure_rate/main/resolved
equal "only new errors were sent" 2 "$(grep -c ' new_error/' received)"
equal "the wait once" 1 "$(grep -c long_wait/unserved/firing received)"
equal "the rate once" 1 "$(grep -c failure_rate/main/firing received)"
equal "nothing hidden, and no pause" 0 "$(grep -c 'secret\|paused' received)"
fsck_clean
passed
