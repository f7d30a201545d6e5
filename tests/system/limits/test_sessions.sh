#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Sessions through the child protocol, the command line and HTTP, in an encrypted
# group with parts.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || fail "no directory"
cat >worker.json <<END
{"concurrency": 1, "limits": {"chat": {"session": 3600, "group": "main"},
                              "brief": {"session": "forever"}},
 "tasks": {"add": {"child": ["python3", "$here/limits/session_child.py"]}}}
END

# queue KEY WORD [HOW]: sets $id
queue() {
    id=$("$STINT" queue-task add --limit "chat/$1" --args "[\"$2\", \"${3:-}\"]") ||
        fail "queue $*"
}
ends() {
    timeout 120 "$STINT" wait "$id" >/dev/null 2>&1
    equal "$2" "$1" "$(field status "$id")"
}
shown() {
    "$STINT" task-status --output "$id"
}
value() {
    "$STINT" session "chat/$1" | sed -n 's/^value *//p'
}

export STINT_KEY_FILE=$tmp/keys
old_key=$("$STINT" key add)
exits "a group with parts" 0 "$STINT" group main --parts 3
worker one
for word in a b c; do
    for key in 1 2 'ü x'; do
        queue "$key" $word
    done
done
ends COMPLETED "the last message"
equal "has the whole history" '["a","b","c"]' "$(value 'ü x')"
queue 1 d failed
ends FAILED "a failure"
queue 1 d again
ends FAILED "a store before a next step"
contains "is refused" "would be lost" "$(shown)"
queue 1 d more
ends FAILED "a value over 1 MiB"
contains "is refused" "session chat is larger than 1 MiB" "$(shown)"
equal "none of them has changed the value" '["a","b","c"]' "$(value 1)"
queue 2 d most
queue 2 d none
ends COMPLETED "a value of 1 MiB, and none"
equal "the large one was loaded" 1048574 "$("$STINT" task-result "$id")"
equal "null deletes" none "$(value 2)"
id=$("$STINT" queue-task add --args '["a"]')
ends FAILED "a task without a key"
contains "is told what it lacks" "with the limit chat/KEY" "$(shown)"

equal "the list has each key with a value" "chat/1 chat/ü x" \
    "$("$STINT" session chat --json | grep -oP '"session": *"\K[^"]*' | sort | paste -sd' ')"
contains "memory counts them" "session chat in main has 2 values" "$("$STINT" memory)"
exits "an unknown session is not deleted" 1 "$STINT" session chta/1 --delete
exits "--delete needs a key" 2 "$STINT" session chat --delete
exits "running stays 1" 2 "$STINT" limit chat --running 2
contains "and says so" "chat is a session" "$errout"
exits "deleting all tasks" 0 "$STINT" delete-task --matching --group main --yes
equal "leaves the values" '["a","b","c"]' "$(value 1)"

for how in wait wait-large; do
    queue 3 $how $how
    until_true 10 "a task has loaded its session" test -e at-$how
    contains "and blocks its key" "$id" "$("$STINT" session chat/3)"
    exits "the session is deleted meanwhile" 0 "$STINT" session chat/3 --delete
    touch open-$how
    ends COMPLETED "the task"
    contains "its output says so" "was deleted while it ran" "$(shown | tail -n 3)"
    contains "after its own output" waiting "$(shown | tail -n 4)"
    equal "the deletion wins" none "$(value 3)"
done
equal "the large result is whole" 300000 "$("$STINT" task-result "$id" | tr -cd x | wc -c)"
contains "the audit log has it" /sessions/chat/3 "$("$STINT" audit --json)"

queue 4 secret login
ends COMPLETED "a value with a password"
broker hiding --hide password
api=$url/api/v1/groups/main
contains "HTTP hides it" '"result":{"password":"(hidden)"}' \
    "$(curl -s "$api/session?limit=chat/4" | tr -d ' \n')"
cursor='' keys=0
while page=$(curl -s "$api/sessions?name=chat${cursor:+&cursor=$cursor}"); do
    keys=$((keys + $(grep -o '"session":' <<<"$page" | wc -l)))
    cursor=$(json_field cursor <<<"$page") && [ "$cursor" != null ] || break
done
equal "HTTP lists the keys of all parts" 3 "$keys"
equal "and deletes" true "$(curl -s -X DELETE "$api/session?limit=chat/4" | json_field deleted)"
equal "an unknown session is not found" 404 \
    "$(curl -s -o /dev/null -w '%{http_code}' "$api/session?limit=chta/4")"

exits "deleting all tasks" 0 "$STINT" delete-task --matching --group main --yes
exits "a new key" 0 "$STINT" key rotate
(umask 077 && grep -v "^$old_key " keys >new-keys)
exits "the old key is still needed" 1 "$STINT" key check --file new-keys
contains "by the sessions" "session chat in main: 2 encrypted" "$out"
exits "they cannot be encrypted without it" 1 "$STINT" key reencrypt --file new-keys
exits "but with it" 0 "$STINT" key reencrypt
exits "and then it can go" 0 "$STINT" key check --file new-keys
equal "the value is the same" '["a","b","c"]' "$(STINT_KEY_FILE=new-keys value 1)"
contains "it is locked without a key" locked "$(keyless "$STINT" session chat/1)"
fsck_clean
passed
