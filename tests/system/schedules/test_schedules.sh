#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A schedule that fails and one that is late show in every place where an operator
# looks. A run knows its time, and can be stopped alone.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"
cd "$tmp" || exit 1

cat >worker.json <<END
{"tasks": {
 "backup": {"exec": ["sh", "-c", "test -e $tmp/mended || { echo disk full >&2; exit 3; }"]},
 "hang": {"exec": ["sleep", "600"]},
 "once": {"exec": ["sh", "-c", "echo >>$tmp/once; exec sleep 600"]},
 "day": {"exec": ["sh", "-c", "echo \$STINT_SCHEDULED_TIME >>$tmp/days; test \$STINT_ATTEMPT = 2"]}}}
END
mkdir hook
: >hook/received
echo 200 >hook/answer
python3 "$here/webhook_receiver.py" hook none >hook/log 2>&1 </dev/null &
pids+=("$!")
until_true 30 "the receiver runs" test -s hook/port
to=http://127.0.0.1:$(cat hook/port)
cat >broker.json <<END
{"webhooks": [{"name": "ends", "url": "$to/ends", "groups": ["main"], "statuses": ["FAILED"]},
              {"name": "deaf", "url": "$to/deaf", "groups": ["quiet"]},
              {"name": "ops", "url": "$to/ops", "alerts": {"new_error": true, "every_s": 1}},
              {"name": "rate", "url": "$to/rate", "groups": ["often"],
               "alerts": {"failure_rate": 0.5, "min_failures": 1, "schedules": false, "every_s": 1}}]}
END
received() { grep -qE "$1" hook/received; }
has_field() { [ "$(field "$1" "$2")" = "$3" ]; }
row() { "$STINT" schedules | grep "^$1 " | tr -s ' '; }
# A hook posts only what happens after its first look.
have_begun() {
    [ "$(redis-cli -s "$STINT_HOME/redis/redis.sock" HMGET '{stint}:readers' webhook:ends alerts:ops |
        grep -cE '^[^ ]+ [0-9]+ .')" = 2 ]
}

exits "events" 0 "$STINT" group main --events 100
broker b --config broker.json
until_true 30 "a hook without events says so" logs b "group quiet, because no events are kept"
until_true 30 "the hooks have begun" have_begun
logs b "group main" && fail "a hook with events is warned of"
worker w1 --group main --group often
w1=$worker_pid

# ---- Failing and late -------------------------------------------------------
exits "a backup" 0 "$STINT" queue-task backup --id nightly --cronline '0 3 29 2 *' \
    --retry-failed 1 --retry-delay 0.01 --replace
exits "no trouble" 0 "$STINT" schedules --trouble
exits "one without a worker" 0 "$STINT" queue-task backup --id alone --group quiet \
    --start-time -10m --repeats 0 --period 3600
exits "run it" 0 "$STINT" run-now nightly
until_true 30 "it fails twice" has_field times_failed nightly 2
exits "trouble" 1 "$STINT" schedules --trouble --json
equal "the failing one comes first" "nightly alone" "$(grep -oP '^\{"id":"\K\w+' <<<"$out" | xargs)"
contains "its runs" "nightly main failing fF FAILED" "$(row nightly)"
contains "its error" "disk full" "$(row nightly)"
contains "the late one" "alone quiet late" "$(row alone)"
exits "errors" 0 "$STINT" errors --json
contains "count each failed run, also the one that was retried" '"count":2,"runs":2,' "$out"
equal "and obey their filter" "" "$("$STINT" errors --function hang)"
until_true 30 "the webhook has the error" received '/ends .*"id":"nightly".*"times_failed":2.*disk full'
until_true 30 "an alert" received '/ops .*disk full.*"alert":"schedule_failing","state":"firing"'
until_true 30 "and one about the late one" received '"id":"alone".*"alert":"schedule_late"'
until_true 30 "the error is new" received 'New error in backup'
metrics=$(curl -s "${url%/}/metrics")
labels='{group="main",id="nightly",function="backup"}'
contains "a metric" "stint_schedule_failing$labels 1" "$metrics"
contains "of the last success" "stint_schedule_last_success_timestamp_seconds$labels 0" "$metrics"
for name in stint_schedule_runs_total:1 stint_runs_ended_total:2; do
    contains "$name" "${name%:*}{group=\"main\",function=\"backup\",status=\"FAILED\"} ${name#*:}" "$metrics"
done

touch mended
exits "run it again" 0 "$STINT" run-now nightly
until_true 30 "the alert is resolved" received '"alert":"schedule_failing","state":"resolved"'
equal "each was sent once" 2 "$(grep -c '"alert":"schedule_failing"' hook/received)"
contains "it is well" "nightly main ok fF. COMPLETED 20" "$(row nightly)"
contains "the failure is still an error" "disk full" "$("$STINT" errors)"

# ---- Stopping ---------------------------------------------------------------
hangs=("$STINT" queue-task hang --id slow --repeats 0 --period 3600 --replace)
exits "a run that hangs" 0 "${hangs[@]}"
until_true 30 "it runs" has_status RUNNING slow
exits "stop-run" 0 "$STINT" stop-run slow
until_true 30 "the schedule goes on" has_status QUEUED slow
contains "with that run stopped" "slow main ok S STOPPED" "$(row slow)"
exits "stop it" 0 "$STINT" stop-task slow
exits "declare it again" 0 "${hangs[@]}"
equal "it stays" "slow unchanged" "$out"
contains "with a warning" "slow is stopped" "$errout"
contains "and is listed" "slow main STOPPED" "$(row slow)"

exits "disable the late one" 0 "$STINT" disable-task alone
until_true 30 "its alert says why it is resolved" received 'no longer late: it was disabled'
exits "pause a group" 0 "$STINT" group resting --pause --new
exits "with a schedule" 0 "$STINT" queue-task backup --id rests --group resting \
    --start-time -10m --repeats 0 --period 3600
until_true 30 "the alert names the pause" received 'is late: the group is paused'

rm mended
hourly=("$STINT" queue-task backup --id hourly --period 3600 --on-failure end --replace)
exits "an interval" 0 "${hourly[@]}"
until_true 30 "a failure ends it" has_status FAILED hourly
until_true 30 "its alert says so" received '"next_run_time":null.*hourly of group main is failing, and has ended'
contains "its run is counted once" '"count":3,"runs":2,' "$("$STINT" errors --json)"
equal "a declaration starts it again" "hourly restarted" "$("${hourly[@]}")"
counts_both() { grep -q '^stint_schedule_failures.*"hourly".* 2.0$' <<<"$(curl -s "${url%/}/metrics")"; }
until_true 30 "the failure before the new start still counts" counts_both
exits "the id in another group" 1 "$STINT" queue-task backup --id alone --cronline @yearly --replace
contains "is refused" "is in use in the group quiet" "$errout"

# ---- The time that a run stands for -----------------------------------------
exits "two days" 0 "$STINT" queue-task day --id days --cronline @daily --missed all --repeats 2 \
    --start-time 2020-02-28T00:00:00Z --retry-failed 1 --retry-delay 0.01
exits "are made up for" 0 "$STINT" wait days --timeout 120
equal "each run and its retry know their day" "2 2020-02-28T00:00:00.000Z 2 2020-02-29T00:00:00.000Z" \
    "$(uniq -c days | xargs)"

# ---- The rate of failures ---------------------------------------------------
exits "only a schedule fails in a group" 0 "$STINT" queue-task backup --id often --group often \
    --repeats 0 --period 2 --on-failure next
until_true 60 "that raises the rate" received '/rate .*"alert":"failure_rate","state":"firing"'

# ---- The trials of a breaker ------------------------------------------------
exits "one failure opens a breaker" 0 "$STINT" group main --breaker 1/60
exits "a task fails" 0 "$STINT" queue-task backup --id opener
until_true 30 "and opens it" has_status FAILED opener
exits "a schedule" 0 "$STINT" queue-task backup --id tried --cronline @yearly --tag tried
exits "is due" 0 "$STINT" run-now tried
until_true 30 "its failed trial raises an alert" received 'tried of group main is failing'
contains "and is among the errors" '"id":"tried"' "$("$STINT" errors --json --tag tried)"
grep -q '^stint_schedule_failures.*"tried".* [1-9]' <<<"$(curl -s "${url%/}/metrics")" ||
    fail "the metric lacks the trial"
exits "the schedule stops" 0 "$STINT" stop-task tried
exits "no breaker" 0 "$STINT" group main --breaker 0

# ---- A stopped run is lost with its worker ----------------------------------
exits "a cronline" 0 "$STINT" queue-task once --id lost --cronline '0 3 29 2 *'
exits "is run" 0 "$STINT" run-now lost
until_true 30 "its run has begun" test -s once
kill_hard "$broker_pid" # Nobody recovers the run before it is stopped.
lose_worker "$w1"
exits "stop the run" 0 "$STINT" stop-run lost
start_reaper
worker w2
is_skipped() { [[ $(row lost) == *" STOPPED "*-02-29* ]]; }
until_true 30 "the next run is planned" is_skipped
equal "and the stopped one was not repeated" 1 "$(wc -l <once)"
exits "stop the schedule" 0 "$STINT" stop-task lost
exits "resume it" 0 "$STINT" resume-task lost
contains "it waits for its next match" "-02-29" "$(field next_run_time lost)"
equal "and skips nothing" "" "$errout"

# ---- Runs that were due while a schedule was stopped ------------------------
for verb in resume requeue; do
    exits "runs are due" 0 "$STINT" queue-task f --id $verb --group nobody \
        --cronline @daily --start-time 2020-01-01T00:00:00Z --missed all
    exits "it is stopped" 0 "$STINT" stop-task $verb
    exits "$verb it" 0 "$STINT" $verb-task $verb
    contains "that warns" "skips the runs that have been due since 2020-01-01" "$errout"
    exits "it is deleted" 0 "$STINT" delete-task $verb
done
fsck_clean

# ---- More schedules than a list has -----------------------------------------
seq 10100 | sed 's/.*/{"function":"f","group_name":"many","cronline":"0 3 29 2 *"}/' >many.jsonl
exits "many schedules" 0 "$STINT" queue-task --file many.jsonl
exits "are listed" 0 "$STINT" schedules
contains "with a notice" "the list is not complete" "$errout"
contains "and with the late one of a later group" "rests resting late" "$(grep '^rests ' <<<"$out" | tr -s ' ')"
exits "those in trouble" 1 "$STINT" schedules --trouble
equal "are complete" "" "$errout"
passed
