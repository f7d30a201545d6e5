#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker that keeps failing a function leaves it to the others, unless the cause
# is not the worker. bench/stand_back compares the times.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1

# run WORKER FUNCTION fails at once while FUNCTION.WORKER or FUNCTION.all exists.
# Otherwise it waits while FUNCTION.hold does.
cat >run <<'END'
#!/bin/sh
cd "$(dirname "$0")" || exit 9
echo "$1" >>"$2.runs"
if [ -e "$2.$1" ] || [ -e "$2.all" ]; then
    echo "no setting SMTP_HOST" >&2
    exit 1
fi
while sleep 0.02 && [ -e "$2.hold" ]; do :; done
echo "$1" >>"$2.done"
END
chmod +x run

# serve NAME [options]
serve() {
    local function entries=
    for function in plain retried held sick outage spread unruled; do
        entries+=",\"$function\": {\"exec\": [\"$tmp/run\", \"$1\", \"$function\"]}"
    done
    echo "{\"tasks\": {${entries#,}}}" >"$1.json"
    "$STINT" worker --config "$1.json" --name "$1" --heartbeat "$heartbeat" \
        --concurrency 4 "${@:2}" >>"$1.log" 2>&1 </dev/null &
    worker_pid=$!
    pids+=("$worker_pid")
}
# has_workers N PART: so many have named their functions
has_workers() { [ "$(test_redis HLEN "{stint:$2}:offers")" = "$1" ]; }
# queue N FUNCTION [members]
queue() {
    yes "{\"function\":\"$2\",\"timeout\":900${3:+,$3}}" | head -n "$1" |
        "$STINT" queue-task --file - >"$2.ids"
    equal "$1 tasks of $2 are queued" "$1" "$(grep -c . "$2.ids")"
}
count() { "$STINT" list --function "$1" --status "$2" --limit 0 --json | grep -c .; }
has_ended() { [ "$(count "$1" QUEUED,ASSIGNED,RUNNING)" = 0 ]; }
drain() { until_true 60 "all tasks of $1 end" has_ended "$1"; }
# feed FUNCTION COMMAND...: keeps tasks coming while the command fails
feed() { "${@:2}" || { ! has_ended "$1" || queue 40 "$1" >/dev/null; false; }; }
# under WHAT BOUND NUMBER
under() {
    [ "$3" -lt "$2" ] || fail "$1: $3, and not under $2"
    ok "$1: $3"
}
logged() { grep -q "event=stand_back function=$2 .*$3" "$1.log"; }
stands_back() { until_true 30 "$1 stands back from $2" logged "$1" "$2" "keeps failing"; }

"$STINT" embedded start >/dev/null || fail "no Redis"
serve bad --release v2
bad=$worker_pid
until_true 30 "the first worker is there" has_workers 1 main

# ---- One worker alone goes on --------------------------------------------------------
touch outage.all
queue 40 outage
drain outage
logged bad outage "" && fail "a worker without others stands back"

serve good1 --release v1
serve good2 --release v1
serve good3 --release v1 --prefetch 2
until_true 30 "four workers are there" has_workers 4 main

# ---- A provider is down for all ------------------------------------------------------
queue 200 outage
drain outage
equal "each task has run once" 240 "$(grep -c . outage.runs)"
rm outage.all
queue 100 outage
drain outage
equal "afterwards all complete" 100 "$(count outage COMPLETED)"

# ---- One of four is broken -----------------------------------------------------------
touch plain.bad retried.bad
queue 400 plain
drain plain
stands_back bad plain
under "failed tasks of 400" 30 "$(count plain FAILED)"
equal "no task runs more often" 400 "$(grep -c . plain.runs)"

queue 400 retried '"retry_failed":3,"retry_delay":0'
drain retried
equal "with three retries, none fails" 400 "$(count retried COMPLETED)"

id=$("$STINT" queue-task plain --broadcast)
exits "a broadcast fails" 1 "$STINT" wait "$id" --timeout 100
contains "because it reaches the broken worker, too" "1 of 4 runs did not complete" \
    "$("$STINT" task-status "$id")"

# ---- It is fixed, and works again without help ---------------------------------------
rm plain.bad
until_true 120 "its trial succeeds" feed plain grep -q bad plain.done
until_true 30 "which ends standing back" logged bad plain "a run has succeeded"
drain plain

# ---- why names the rule; a reload ends it --------------------------------------------
touch held.bad held.hold
queue 60 held '"start_time":"-10m"'
stands_back bad held
id=$(tail -n 1 held.ids)
contains "why names the rule" "stands back from held" "$("$STINT" why "$id")"
contains "and the worker" "Worker bad." "$("$STINT" why "$id")"
is_listed() { [[ $("$STINT" workers --json) =~ \"stands_back_from\":\[[^]]*\"held\" ]]; }
until_true 30 "the list of workers has it" is_listed
is_explained() { [[ $("$STINT" doctor --json) = *"Some workers stand back from held"* ]]; }
until_true 30 "doctor names the rule, too" is_explained
rm held.bad
kill -HUP "$bad"
until_true 30 "a reload or a trial ends it" logged bad held "it is over"
until_true 30 "a reload ends it for every function" logged bad retried "has reloaded"
why_is_silent() { [[ $("$STINT" why "$id") != *"stands back"* ]]; }
until_true 30 "why knows that" why_is_silent
rm held.hold
drain held

# ---- Its trials fail, while others complete their runs -------------------------------
has_problem() { [[ $("$STINT" doctor) = *"[worker_stands_back]"* ]]; }
until_true 30 "no problem is left from before the reload" eval '! has_problem'
exits "so far, the host is ready" 0 "$STINT" healthy worker --ready
exits "a broker has no such check" 2 "$STINT" healthy broker --ready
touch sick.bad
until_true 120 "it becomes a problem" feed sick has_problem
exits "doctor" 0 "$STINT" doctor
out=$(tr -s ' \n' ' ' <<<"$out")
contains "names the function, the worker and its release" \
    "sick keeps failing on worker bad (release v2), while" "$out"
contains "and the error" "no setting SMTP_HOST" "$out"
[[ $out != *worker_impaired* ]] || fail "doctor has the problem twice"
contains "stint workers shows it" "it stands back from sick" "$("$STINT" workers | grep ^bad)"
broker b
contains "so does the API of the dashboard" '"worker_stands_back"' "$(curl -s "$url/api/v1/troubles")"
contains "and a gauge" 'stint_trouble{code="worker_stands_back",severity="warning",subject="sick"} 1' \
    "$(curl -s "$url/metrics")"
out=$(test_redis HVALS "{stint}:workers")
[[ $out = *trial_id* && $out != *SMTP_HOST* ]] || fail "the list of workers has the error"
exits "the host is not ready" 1 "$STINT" healthy worker --ready
contains "which is explained" "worker bad has kept failing sick" "$errout"
exits "but it is healthy" 0 "$STINT" healthy worker
drain sick

# ---- The switch ----------------------------------------------------------------------
exits "a wrong word" 2 "$STINT" group main --stand-back no
exits "off" 0 "$STINT" group main --stand-back off
contains "the group shows it" "stand back: off" "$out"
contains "also as JSON" '"stand_back":false' "$("$STINT" group main --json)"
until_true 60 "that ends standing back" eval '! has_problem'
exits "the host is still not ready" 1 "$STINT" healthy worker --ready
rm sick.bad
is_ready() { "$STINT" healthy worker --ready 2>/dev/null; }
until_true 60 "until the worker completes the function" feed sick is_ready
drain sick
touch unruled.bad unruled.hold
queue 80 unruled
has_failed_many() { [ "$(count unruled FAILED)" -ge 60 ]; }
until_true 60 "the broken worker takes all that the others leave" has_failed_many
logged bad unruled "" && fail "a worker stands back although that is off"
rm unruled.hold
drain unruled
exits "on" 0 "$STINT" group main --stand-back on
[[ $out != *"stand back"* ]] || fail "the group shows its default"

# ---- Two groups, of which one has parts ----------------------------------------------
exits "parts" 0 "$STINT" group wide --parts 3
serve both --group wide --group own
serve wide --group wide
until_true 30 "two workers serve the last part" has_workers 2 "wide~2"
touch spread.both spread.hold
queue 60 spread '"group_name":"wide"'
stands_back both spread
has_failed_own() { [ "$("$STINT" list --group own --status FAILED --limit 0 --json | grep -c .)" = 40 ]; }
queue 40 spread '"group_name":"own"'
until_true 60 "it goes on in the group that it serves alone" has_failed_own
under "failed tasks of 60 in the other group" 30 $(($(count spread FAILED) - 40))
rm spread.hold
drain spread

! grep 'event=trouble.*stands back' good?.log || fail "a sound worker has had a problem"
fsck_clean
passed
