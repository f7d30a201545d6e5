#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint schedules sync, with encryption and a group in parts: what it prints, what
# it refuses, and that a schedule which moves during a run does not run twice.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || exit 1

cat >worker.json <<END
{"tasks": {"f": {"exec": ["sh", "-c", "echo run >>$tmp/runs; until test -e $tmp/go; do sleep 0.05; done"]},
 "deadline": {"exec": ["sh", "-c", "date -d \$STINT_DEADLINE +%s >&3"]}}}
END
cat >v1 <<'END'
{"id": "a", "function": "f", "period": 3600, "args": ["secret"]}
{"id": "b", "function": "f", "cronline": "0 3 29 2 *"}
{"id": "c", "function": "f", "cronline": "0 3 29 2 *"}
END
cat >v2.csv <<'END'
id,function,group_name,period,cronline
a,f,wide,3600,
b,f,main,,0 4 29 2 *
END
sync=("$STINT" schedules sync --owner shop)
places() { "$STINT" schedules | awk 'NR > 1 {print $2 "/" $1}' | sort | xargs; }
has_places() { [ "$(places)" = "$1" ]; }

export STINT_KEY_FILE=$tmp/keys
exits "a key" 0 "$STINT" key add
exits "parts" 0 "$STINT" group wide --parts 3
exits "a dry run" 0 "${sync[@]}" v1 --dry-run
equal "says what it would do" "a created b created c created" "$(xargs <<<"$out")"
contains "warns of a function that no worker knows" "v1:1: warning: no live worker of the group main" "$errout"
equal "and does nothing" "" "$(places)"
equal "one of many creates each" 3 "$(for _ in 1 2 3 4; do "${sync[@]}" v1 & done | grep -c created)"
equal "a period goes on after a failure" "next 0" "$(field on_failure a) $(field repeats a)"

# ---- Refusals ---------------------------------------------------------------
: >empty
exits "an empty file" 2 "${sync[@]}" empty
contains "names the way" "--yes" "$errout"
exits "an empty owner" 2 "$STINT" schedules sync v1 --owner ''
exits "an option that would be ignored" 2 "${sync[@]}" v1 --group main
{ head -n 1 v1; echo '{"id": "b", "function": "f"'; } >broken
exits "a file that is cut off" 2 "${sync[@]}" broken
echo '{"id": "a", "function": "f"}' >once
exits "no schedule" 2 "${sync[@]}" once
contains "with its line" "once:1: cronline" "$errout"
cat v1 v1 >twice
exits "an id twice" 2 "${sync[@]}" twice
exits "another owner" 1 "$STINT" schedules sync v1 --owner blog
contains "takes nothing" "a refused" "$out"
exits "and removes nothing" 0 "$STINT" schedules sync empty --owner blog --yes
equal "all is as it was" "main/a main/b main/c" "$(places)"

# ---- A move during a run ----------------------------------------------------
worker w1 --group main --group wide
until_true 30 "a runs" has_status RUNNING a
exits "a dry move" 0 "${sync[@]}" v2.csv --dry-run
said=$out
exits "the move" 0 "${sync[@]}" v2.csv
equal "is as foretold" "$said" "$out"
equal "and says so" "a moved from main to wide (when its current run ends) b changed c removed" "$(xargs <<<"$out")"
equal "without a warning" "" "$errout"
contains "the new one waits" '"move":"arriving"' "$("$STINT" schedules --group wide --json)"
touch go
until_true 30 "the old one goes" has_places "main/b wide/a"
has_arrived() { [ "$(field times_run a)" = 1 ]; }
until_true 30 "the new one goes on from that run" has_arrived
equal "and is enabled" false "$(field disabled a)"
equal "there was one run" 1 "$(wc -l <runs)"

echo '{"id": "b", "function": "f", "cronline": "0 3 29 2 *", "group_name": "wide"}' >theirs
exits "the same id of another owner" 0 "$STINT" schedules sync theirs --owner blog
equal "is created" "b created" "$out"
equal "gets no warning" "" "$errout"
exits "stop schedules by a filter" 0 "$STINT" stop-task --matching --group wide --id b --yes
contains "names them" "b is a schedule" "$errout"
exits "remove that one" 0 "$STINT" schedules sync empty --owner blog --yes
for command in schedules backlog; do
    exits "$command of a misspelt group" 0 "$STINT" $command --group mian
    contains "warns" "the nearest one is main" "$errout"
done

# ---- Old files --------------------------------------------------------------
exits "a new key" 0 "$STINT" key add
exits "an old worker's file" 0 "${sync[@]}" v1 --keep-newer
contains "is superseded" "later schedules of shop" "$errout"
equal "and undoes nothing" "main/b wide/a" "$(places)"
exits "stop one" 0 "$STINT" stop-task b
exits "a rollback" 0 "${sync[@]}" v1 --json
equal "moves it back" "moved stopped created" "$(grep -oP '"change":"\K\w+' <<<"$out" | xargs)"
contains "and warns" "b is stopped" "$errout"
exits "forget" 0 "$STINT" schedules forget --owner shop
exits "then an earlier file applies" 0 "${sync[@]}" v2.csv --keep-newer
equal "again" "main/b wide/a" "$(places)"
equal "still one run" 1 "$(wc -l <runs)"
exits "remove all" 0 "${sync[@]}" empty --yes
equal "none is left" "" "$(places)"

exits "the longest timeout" 0 "$STINT" queue-task deadline --timeout 315576000 --wait
[ $((${out//\"/} - $(date +%s))) -gt 315000000 ] || fail "does not hold in the worker: $out"
fsck_clean
passed
