#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The key of a limit and a unique key are any text, and are shown as they were given.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<END
{"concurrency": 8, "tasks": {"noop": {"module": "$NOOP_MODULE"}}}
END
as_json() { python3 -S -c 'import json, sys; print(json.dumps(sys.argv[1:]))' "$@"; }
member() { python3 -S -c "import json, sys; print(json.load(sys.stdin)$1)"; }
long=$(printf 'ü%.0s' $(seq 255))
keys=('Müller & Söhne, "AG"' 'M%C3%BCller' 'Müller' "${long}a" "${long}b")

"$STINT" limit mail --running 1 >/dev/null || fail "no limit"
"$STINT" limit db --running none >/dev/null || fail "no limit db"
for i in "${!keys[@]}"; do
    key=${keys[i]}
    limits=$(as_json "mail/$key" "api/$long" "db/$key")
    "$STINT" limit "api/$long" --running 100 >/dev/null || fail "no long limit"
    for id in "first$i" "second$i"; do
        "$STINT" queue-task noop --id "$id" --limit "$limits" --unique="${id:0:1}$key" \
            >/dev/null || fail "queueing $id"
    done
    equal "key $i finds its owner" "first$i" \
        "$("$STINT" queue-task noop --unique="f$key" 2>/dev/null)"
    status=$("$STINT" task-status "first$i" --json)
    equal "the status has the unique key" "f$key" "$(member "['unique']" <<<"$status")"
    equal "and the limit" "mail/$key" "$(member "['limits'][0]" <<<"$status")"
    row=$("$STINT" limit "mail/$key" --json)
    equal "the limit has its name" "mail/$key" "$(member "['limit']" <<<"$row")"
    equal "and only its own tasks" 2 "$(member "['tasks_waiting']" <<<"$row")"
    equal "a search finds the tasks that wait" 2 \
        "$("$STINT" list --limit-key "mail/$key" --waits-for limit --json | grep -c .)"
done
contains "why names the key" "limit mail/${keys[0]}:" "$("$STINT" why second0)"
contains "so does the list of limits" "api/$long" "$("$STINT" limits --json)"
equal "a search finds a unique key" first0 \
    "$("$STINT" list --text 'fMüller & S' --json | member "['id']")"
# A cursor names the limits at which the last task of its page waits.
found='' cursor=''
while :; do
    page=$("$STINT" list --waits-for limit --limit 1 --page --json --cursor "$cursor") ||
        fail "no page behind $cursor"
    found+=$(grep -o '"id":"second[0-9]"' <<<"$page" | cut -c 7-13)' '
    cursor=$(tail -n 1 <<<"$page" | member "['cursor'] or ''")
    [ -n "$cursor" ] || break
done
equal "pages find each task that waits once" "second0 second1 second2 second3 second4" \
    "$(tr ' ' '\n' <<<"$found" | sort | xargs)"
exits "a key has a bound" 2 "$STINT" queue-task noop --limit "mail/${long}abc"
fsck_clean

# Tasks that are queued and reported together take shortcuts.
for i in $(seq 20); do
    echo "{\"function\": \"noop\", \"id\": $i, \"unique\": \"$i$([ $((i % 3)) = 0 ] || echo "$long")\"}"
done >"$tmp/tasks"
exits "many at once" 0 "$STINT" queue-task --file "$tmp/tasks"
equal "each keeps its key" 3 "$("$STINT" task-status 3 --json | member "['unique']")"
fsck_clean
worker w1
# shellcheck disable=SC2046 # one word for each id
exits "all run" 0 "$STINT" wait $(seq 20) second{0..4} --timeout 120
equal "and free their keys" 0 \
    "$(redis-cli -s "$("$STINT" embedded url | cut -c 8-)" HLEN '{stint:main}:unique')"
fsck_clean
passed
