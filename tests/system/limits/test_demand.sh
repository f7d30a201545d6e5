#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Demand: the tasks at a limit count if the tasks that have its slots only wait for a worker.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1

echo '{"concurrency": 4, "tasks": {"stay": {"exec": ["sleep", "3600"]}, "pass": {"exec": ["true"]}}}' >worker.json
S() { "$STINT" "$@" >/dev/null 2>>commands.log || fail "stint $*"; }
queue() { # GROUP TASKS CUSTOMERS: the tasks have been due for ten minutes
    S limit customer --running 2 --group "$1"
    seq "$2" | awk -v group="$1" -v n="$3" '{
        printf "{\"function\":\"stay\",\"group_name\":\"%s\",\"start_time\":\"-10m\",", group
        printf "\"timeout\":3600,\"limits\":[\"customer/c%d\"]}\n", $1 % n }' | S queue-task --file -
}
metric() { curl -s "$url/metrics" | awk -v name="stint_$1{group=\"$2\"}" '$1 == name { print int($2) }'; }
is() { [ "$(metric "$1" "$2")" = "$3" ]; }
troubles() { "$STINT" doctor | grep -F "group $1 " | grep -oP '\[\K[a-z_]+(?=\]$)' | xargs; }

broker b
queue one 50 1
until_true 10 "without a worker, all tasks of a customer count" is demand_tasks one 50
equal "and they ask for its two slots" 2 "$(metric demand_slots one)"
equal "doctor does not blame it" "no_workers group_unserved" "$(troubles one)"
S limit customer --rate 10/3600 --group one
until_true 10 "a rate bounds the demand" is demand_tasks one 10
S limit customer --rate none --group one
S group one --pause
until_true 10 "a paused group has none" is demand_slots one 0
equal "and pages nobody" 0 "$(metric unstarted_seconds one)"
S group one --resume

worker one --group one
until_true 30 "two tasks run" is tasks_running one 2
equal "then the limit holds the others on purpose" "0 2 0" \
    "$(metric demand_tasks one) $(metric demand_slots one) $(metric unstarted_seconds one)"
equal "which doctor says" "limit_clogged" "$(troubles one)"
stops() { "$STINT" doctor | grep -c "stop-task --matching --group $1 .*--waits-for limit.* --limit-key customer/c0 "; }
equal "a few tasks are no reason to stop a customer" 0 "$(stops one)"
queue one 200 1
equal "many that do not move are" 1 "$(stops one)"
contains "but not its schedules" "--kind due" "$("$STINT" doctor | grep "stop-task --matching --group one")"
S limit wide --rate 1000/1 --group two
S limit tight --rate 1/3600 --group two
for key in wide/big wide/big tight/small; do
    yes '{"function":"stay","group_name":"two","start_time":"-10m","limits":["'$key'"]}' |
        head -n 100 | S queue-task --file -
done
contains "a customer that only lacks workers is not blamed" "tight/small has" \
    "$("$STINT" doctor | grep "of group two wait for a limit")"
S limit customer --rate 50/3600 --group quick
yes '{"function":"pass","group_name":"quick","start_time":"-10m","limits":["customer/c0"]}' |
    head -n 260 | S queue-task --file -
worker quick --group quick
has_run() { [ "$("$STINT" stats --group quick --json | json_field completed)" = 50 ]; }
until_true 30 "another customer has run 50 tasks in a minute" has_run
equal "and is catching up" "limit_clogged 0" "$(troubles quick) $(stops quick)"
S limit customer --pause --group one
contains "or that it is paused" "customer is paused [limit_clogged]" "$("$STINT" doctor)"

queue forty 400 40
worker forty --group forty
until_true 30 "four tasks run" is tasks_running forty 4
until_true 30 "40 customers ask for 80 slots" is demand_slots forty 80
equal "all count but those of two customers at most" 1 $(($(metric demand_tasks forty) >= 380))
equal "their wait is the symptom" 1 $(($(metric unstarted_seconds forty) >= 600))
asks_for_workers() { [ "$(troubles forty)" = workers_behind ]; }
until_true 30 "doctor asks for workers, and blames no customer" asks_for_workers
contains "backlog names the function" "worker stay 76" "$("$STINT" backlog --group forty | tr -s ' ')"

queue many 600 100
worker many --group many --concurrency 1
is_estimated() { [ "$(metric demand_tasks many)" -ge 590 ] && [ "$(metric demand_tasks many)" -le 600 ]; }
until_true 30 "a sample stands for many keys" is_estimated

task() { # GROUP CUSTOMER COST START_TIME
    printf '{"function":"stay","group_name":"%s","limits":["api","customer/%s"],' "$1" "$2"
    printf '"costs":{"api":%s},"start_time":"%s","timeout":3600}\n' "$3" "$4"
}
for group in shared kept; do
    S limit api --rate 1000/3600 --group $group
    S limit customer --running 2 --group $group
done
worker shared --group shared --group kept --concurrency 8
S limit customer/p --pause --group shared
{
    task shared p 1 -10m
    for _ in 1 2 3 4 5; do task shared good 1 -1s; done
} | S queue-task --file -
until_true 30 "a customer runs beside a paused one" is tasks_running shared 2
contains "doctor names the pause, and no limit with room" "customer/p is paused [limit_clogged]" \
    "$("$STINT" doctor | grep -F "group shared ")"

task kept a 600 -10m | S queue-task --file -
until_true 30 "a large task runs" is tasks_running kept 1
task kept b 600 -10m | S queue-task --file -
waits_at_rate() { [ "$(test_redis --scan --pattern '*kept*:turns:api' | wc -l)" = 1 ]; }
until_true 30 "the next one waits for the rate" waits_at_rate
task kept c 10 -10m | S queue-task --file -
equal "room that a rate keeps asks for no workers" limit_clogged "$(troubles kept)"
contains "and doctor names the rate" "api has 2 of 2" "$("$STINT" doctor | grep -F "group kept ")"

test_redis CONFIG SET maxmemory 123456789 >/dev/null
has_memory() { [[ $(curl -s "$url/metrics") =~ used_bytes\ [1-9].*max_bytes\ 123456789 ]]; }
until_true 10 "Redis's memory is measured" has_memory
passed
