#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The steps of docs/guides/encryption.md for rotating a key, with tasks that need the old one.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"

cd "$tmp" || fail "no directory"
cat >steps.sh <<'END'
[ "$1" != null ] && exit
echo '{"state": 1, "signal": true}' >&3
exit 75
END
cat >worker.json <<'END'
{"tasks": {"steps": {"exec": ["sh", "steps.sh", "{step.signal}"], "steps": true}}}
END
s() {
    "$STINT" "$@" >/dev/null || fail "$*"
}
post() { # PATH TYPE BODY: prints the status and the answer
    curl -s -o answer -w '%{http_code} ' "${url%/}/api/v1$1" -H "Content-Type: application/$2" \
        --data-binary "$3"
    cat answer
}
declare_all() {
    s queue-task steps --id plain --replace --args '[1]' --start-time +1h
    s queue-task steps --id signalled --replace --args '[1]' --start-time +1h
    s queue-task steps --id saved --replace --args '[1]'
}
needing_old() {
    "$STINT" key check --file without 2>/dev/null | grep -oP '^main/\K\S+' | sort | xargs
}
has_saved() {
    [[ $("$STINT" task-status --runs saved) == *CONTINUED* ]]
}
blames_key() {
    "$STINT" doctor | grep -qE "saved needs one with key $old"
}

s stats
export STINT_KEY_FILE=$tmp/keys
old=$("$STINT" key add)
broker b
worker w
declare_all
s signal signalled --data 1
until_true 20 "a task saves a state" has_saved
posted='{"function":"f","id":"posted","args":["a"],"start_time":"+1h"}'
contains "a task is posted" 201 "$(post /tasks json "$posted")"

new=$("$STINT" key add)
[ "$new" -gt "$old" ] || fail "the newer key $new has no higher id than $old"
cp keys lagging
s key use "$new"
grep -v "^$old " keys >without

contains "a request may be repeated under the new key" 200 "$(post /tasks json "$posted")"
contains "also as a line" '"errors":{}' "$(post /tasks/bulk x-ndjson "$posted")"
contains "but not with other arguments" 409 "$(post /tasks json "${posted/\"a\"/1}")"

exits "the whole file opens all" 0 "$STINT" key check
exits "one without the old key does not" 1 "$STINT" key check --file without
equal "all tasks need the old key" "plain posted saved signalled" "$(needing_old)"
declare_all
STINT_KEY_FILE=lagging declare_all
equal "declaring moves arguments for good, but no state or signal" \
    "posted saved signalled" "$(needing_old)"

cp keys both
mv without keys
kill -TERM "$worker_pid"
ended "$worker_pid" 20
worker w2 --heartbeat 2 # Heartbeats read the keys again.
s signal saved --data 1
until_true 20 "doctor names a key that was deleted too early" blames_key
cp keys without
mv both keys
exits "the task goes on when the key is back" 0 "$STINT" wait saved
s delete-task posted saved signalled
exits "then no task needs the old key" 0 "$STINT" key check --file without
fsck_clean
passed
