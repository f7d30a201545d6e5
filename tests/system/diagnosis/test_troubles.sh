#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Troubles: the manual lists each code. After a restart without persistence, workers in
# Python and Node.js declare their schedules again, and a hook of an earlier release is told.
# A declared schedule that is gone is a trouble, and one that its owner has removed is none.
# Tasks that wait for retries are a trouble, and so is a Redis that stays away.
# shellcheck disable=SC2016,SC2317 # backticks of Markdown; until_true calls functions
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1
root=$here/../..

equal "the manual has each code with its severity" \
    "$(sed -nE 's/.* = \{"([a-z_]+)", (FAULT|WARNING),.*/\1 \L\2/p' \
        "$root/client/lib/diagnose/trouble_table.c")" \
    "$(sed -nE 's/^\| `([a-z_]+)` \| (fault|warning) \|.*/\1 \2/p' "$root/docs/reference/troubles.md")"

equal "no count has a fixed plural" "" \
    "$(grep -E '\{(n|of)\} (due |failed )?[a-z]+[^a]s\b' "$root/client/lib/diagnose/trouble_table.c")"

start_redis "$tmp/s"
export STINT_URL=unix://$tmp/s
S() { "$STINT" "$@" >/dev/null 2>>commands.log || fail "stint $*"; }
has() { grep -q "$1" <<<"$("$STINT" doctor)"; }
lacks() { ! has "$1"; }
follow() { # WORDS: runs the first of doctor's commands that has them
    local command
    command=$(grep -o '`stint [^`]*`' <<<"$("$STINT" doctor)" | grep -e "$1") || fail "no remedy: $1"
    command=${command%%$'\n'*}
    PATH=$(dirname "$STINT"):$PATH sh -c "${command//\`/}" >>commands.log 2>&1 || fail "$command"
}
sent() { grep -qs "$1" received; }

cat >tasks.py <<'END'
import stint

@stint.task(cronline="0 3 29 2 *")
def backup(): ...

stint.sync_schedules("shop")
END
cat >tasks.mjs <<'END'
import {syncSchedules, task} from 'stint';
task('digest', {cronline: '0 3 29 2 *', group_name: 'node'}, () => {});
await syncSchedules('news');
END
export PYTHONPATH=$root/client/python NODE_PATH=$NODE_MODULES PYTHONDONTWRITEBYTECODE=1
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
export STINT_LIBRARY
mkdir node_modules
ln -s "$root/client/node" node_modules/stint
echo '{}' >worker.json
worker py --python tasks --concurrency 1
py=$worker_pid
worker js --node ./tasks.mjs --concurrency 1 --group node
js=$worker_pid
cat >app.py <<'END'
import os, signal, stint

@stint.task(cronline="0 3 29 2 *", group_name="apps")
def in_python(): ...

stint.sync_schedules("python-app")
with stint.Worker(groups=["apps"], program=os.environ["STINT"]):
    signal.pause()
END
cat >app.mjs <<'END'
import {startWorker, syncSchedules, task} from 'stint';
task('in_node', {cronline: '0 3 29 2 *', group_name: 'apps'}, () => {});
await syncSchedules('node-app');
await startWorker({group: 'apps', program: process.env.STINT});
END
python3 app.py >app.py.log 2>&1 </dev/null &
apps=("$!")
node app.mjs >app.mjs.log 2>&1 </dev/null &
apps+=("$!")
pids+=("${apps[@]}")
are_active() { [ "$("$STINT" workers | grep -c ACTIVE)" = 4 ]; }
until_true 30 "two more run inside applications" are_active
are_declared() { [ "$("$STINT" schedules | grep -cE '^(backup|digest|in_python|in_node) ')" = 4 ]; }
until_true 30 "all have declared their schedules" are_declared

echo 200 >answer
python3 "$here/webhook_receiver.py" . none >receiver.log 2>&1 </dev/null &
pids+=("$!")
until_true 20 "the receiver runs" test -s port
cat >broker.json <<END
{"webhooks": [
 {"name": "old", "url": "http://127.0.0.1:$(cat port)/old", "alerts": {"wait_s": 600, "every_s": 1}},
 {"name": "all", "url": "http://127.0.0.1:$(cat port)/all", "alerts": {"troubles": true, "every_s": 1}},
 {"name": "few", "url": "http://127.0.0.1:$(cat port)/few",
  "alerts": {"wait_s": 600, "troubles": false, "schedules": false, "every_s": 1}}]}
END
broker b --config broker.json

# ---- Redis loses its data ----------------------------------------------------------

equal "workers that start have lost nothing" 0 "$(cat py.log js.log | grep -c data_lost)"
kill_hard "$redis"
start_redis "$tmp/s"
until_true 30 "the schedules come back" are_declared
equal "each worker has logged the loss once" 2 "$(cat py.log js.log | grep -c event=data_lost)"
until_true 30 "doctor finds a fault" has '^fault  *data .*\[data_lost\]'
until_true 30 "a hook that has not asked for troubles gets the fault" sent ' /old .*"alert":"data_lost"'
kill "$py" "$js" "${apps[@]}"
until_true 30 "it ends with the workers that have noticed it" lacks data_lost
until_true 30 "and is resolved" sent ' /old .*"alert":"data_lost","state":"resolved"'

# ---- Workers start while Redis is full -------------------------------------------------

redis-cli -s "$tmp/s" CONFIG SET maxmemory 1 >/dev/null
worker py2 --python tasks --concurrency 1
py=$worker_pid
worker js2 --node ./tasks.mjs --concurrency 1 --group node
are_loaded() { grep -q 'event=child functions=1' py2.log && grep -q 'event=child functions=1' js2.log; }
until_true 60 "workers that synchronize schedules load their tasks" are_loaded
redis-cli -s "$tmp/s" CONFIG SET maxmemory 0 >/dev/null
S delete-task backup digest
until_true 60 "and synchronize them later" are_declared
kill "$py" "$worker_pid"

# ---- A schedule is missing -----------------------------------------------------------

synchronize() { # ID...
    for id; do
        echo "{\"id\": \"$id\", \"function\": \"f\", \"cronline\": \"0 3 29 2 *\"}"
    done | S schedules sync - --owner ops
}
synchronize kept removed deleted
synchronize kept deleted
S delete-task deleted
until_true 30 "a deleted schedule is missing" has 'deleted of group main is gone, .* owner ops'
equal "and no other" 1 "$("$STINT" doctor | grep -c schedule_missing)"
contains "the metric names it" \
    'stint_trouble{code="schedule_missing",severity="warning",group="main",subject="deleted"} 1' \
    "$(curl -s "$url/metrics")"
contains "/readyz only names its group" '"group main: a declared schedule is missing [schedule_missing]"' \
    "$(curl -s "$url/readyz")"
until_true 30 "an alert" sent ' /old .*"id":"deleted".*"alert":"schedule_missing"'
synchronize kept deleted
until_true 30 "the remedy ends it" sent ' /old .*"alert":"schedule_missing","state":"resolved"'

# ---- Each hook has its thresholds ------------------------------------------------------

S queue-task f --group nobody
until_true 30 "a trouble keeps the name of its alert" \
    sent ' /all .*"code":"group_unserved".*"reason":"worker","alert":"long_wait"'
S queue-task f --group long --start-time -11m
until_true 30 "a long wait" sent 'long_wait/long/firing.* /few '
equal "a short one is below that threshold" 1 "$(grep -c 'long_wait/nobody' received)"
equal "and a hook can refuse all others" 1 "$(grep -c ' /few ' received)"

# ---- A slow start, retries and releases ------------------------------------------------

cat >shop.py <<'END'
import os, time, stint

while not os.path.exists("loaded"):
    time.sleep(0.1)

@stint.task
def fine(): ...

@stint.task
def flaky():
    if not os.path.exists("mended"):
        raise OSError("the service is down")

@stint.task
def broken():
    raise KeyError("currency")

@stint.task(group_name="mail", timeout=3600)
def mail():
    time.sleep(3600)

@stint.task
def checkout(is_ordered=False):
    run = stint.current_run()
    run.wait_for("approval", timeout=3600) if is_ordered else run.call("mail", mail)
END
queue() { # N FUNCTION
    seq "$1" | sed "s/.*/{\"function\":\"$2\",\"group_name\":\"shop\",\"retry_failed\":9,\"retry_delay\":3600}/" |
        S queue-task --file -
}
completed() { [ "$("$STINT" stats --group shop --json | json_field completed)" = "$1" ]; }
is_loading() { grep -q 'still loading' <<<"$("$STINT" workers)"; }
has_history() { [ "$(redis-cli -s "$tmp/s" EXISTS '{stint:shop}:history:hour')" = 1 ]; }
worker first --python shop --concurrency 1 --group shop --release v1
first=$worker_pid
until_true 30 "a worker loads its tasks" is_loading
lacks worker_impaired || fail "a slow start is no trouble"
touch loaded
until_true 60 "the history has begun" has_history
queue 200 fine
until_true 60 "healthy tasks have run" completed 200
seq 1100 | sed 's/.*/{"function":"fine","group_name":"shop","start_time":"+30m"}/' | S queue-task --file -
queue 20 flaky
until_true 30 "retries are a trouble among them, and behind reminders" has '20 tasks of flaky in group shop .*tasks_retrying'
until_true 30 "with an alert that has the error" sent ' /all .*the service is down.*"alert":"tasks_retrying"'
lacks release_failing || fail "the first release is not blamed"
until_true 60 "a function is judged by itself" has '20 of the last 20 runs of flaky .*runs_failing'
seq 5 | sed 's/.*/{"function":"flaky","group_name":"shop"}/' | S queue-task --file -
until_true 60 "five more have no retry" has '25 of the last 25 runs'
S queue-task flaky --id leap --group shop --cronline '0 3 29 2 *' --retry-failed 9 --retry-delay 3600
S run-now leap --group shop
until_true 30 "a schedule that is retried is failing" has 'leap of group shop is failing'
touch mended
S group shop --pause
follow 'requeue-task'
follow 'run-now --matching'
lacks tasks_retrying || fail "retries that are due are no trouble"
S group shop --resume
follow 'run-now leap'
until_true 60 "the remedy lets them succeed" completed 225
until_true 30 "and the schedule" lacks schedule_failing
S delete-task leap --group shop
until_true 30 "which ends the trouble" sent ' /all .*"alert":"tasks_retrying","state":"resolved"'
lacks 'stint errors' || fail "nobody is sent to an empty list of errors"
kill "$first"
wait "$first"
forget "$first"
worker second --python shop --concurrency 1 --group shop --release v2
S queue-task broken --group shop
until_true 60 "the second release is blamed" has 'release v2 .*release_failing'
second=$worker_pid

# ---- A flood of workflows ----------------------------------------------------------------

count() { "$STINT" list --limit 0 "$@" | wc -l; }
are_called() { [ "$(count --function mail --status QUEUED,ASSIGNED,RUNNING)" = "$1" ]; }
worker mailer --python shop --concurrency 1 --group mail
mailer=$worker_pid
S queue-task checkout --group shop --id ordered --args '[true]'
queue 220 checkout
until_true 90 "the workflows have called their children" are_called 220
S queue-task fine --group mail --start-time -2m --priority -1
until_true 60 "the remedy names the workflows" has 'Workflows of checkout have called'
follow 'function checkout'
until_true 60 "and ends the flood" are_called 0
# A stopped workflow ends when it has heard of its child's end.
is_one_paused() { [ "$(count --function checkout --kind paused)" = 1 ]; }
until_true 60 "only the workflow that waits for a signal goes on" is_one_paused
has_status QUEUED ordered || fail "the workflow that waits for a signal was stopped"

# ---- A worker dies, and another takes its place ------------------------------------------

pretend() { # NAME GROUPS AGE_S LEFT_MS LEASE_MS: registers a worker that has a run
    local record="{\"name\": \"$1\", \"groups\": [\"${2//,/\",\"}\"], \"status\": \"ACTIVE\", \"running\": 1,
        \"started_ms\": $((($(date +%s) - $3) * 1000)), \"lease_ms\": $5}"
    redis-cli -s "$tmp/s" FCALL stint_fleet_heartbeat 1 '{stint}' 1 0 "$1.x" "$record" "$4" "${2%%,*}" >/dev/null
}
pretend beat-17 beat.shop 7200 1 1800000
pretend gone ferry 7200 1 1800000 # Its lease of half an hour ends now.
until_true 30 "a death is a trouble" has 'gone.*worker_dead'
lacks 'beat-17' || fail "the second worker of a worker of Celery is no trouble of its own"
pretend beat-17 beat.shop 0 0 0
equal "a dead worker runs nothing" 0 \
    "$("$STINT" workers --json | python3 -c 'import json, sys
print(*(w["running"] for w in map(json.loads, sys.stdin) if w["shown"] == "gone"))')"
pretend elder ferry 3600 600000 600000
pretend stranger other 120 600000 600000
pretend young ferry -600 600000 600000
has 'gone.*worker_dead' || fail "an older worker, another group and a start do not end it"
pretend young ferry 120 600000 600000
lacks 'gone.*worker_dead' || fail "a new worker ends it"
pretend both tram,bus 7200 1 1800000
pretend half tram 120 600000 600000
until_true 30 "a worker with one of its groups does not" has 'both.*worker_dead'
pretend more bus,taxi,tram 120 600000 600000
lacks 'both.*worker_dead' || fail "one with more groups, in another order, does"
pretend more bus 0 0 0
lacks 'both.*worker_dead' || fail "also after it has left"
for i in $(seq 30); do pretend "many$i" fleet 7200 1 1800000; done
until_true 30 "doctor sums up many deaths" has 'and 25 more.*worker_dead'
for name in gone elder stranger young both half $(seq -f many%g 30); do pretend "$name" ferry 0 0 0; done

# ---- Redis restarts --------------------------------------------------------------------

kill "$second"
wait "$second"
forget "$second"
kill_hard "$mailer"
until_true 30 "a worker dies" has 'mailer.*worker_dead'
redis-cli -s "$tmp/s" SAVE >/dev/null
kill_hard "$redis"
start_redis "$tmp/s"
until_true 30 "it is still listed" eval '"$STINT" workers | grep -q mailer'
lacks 'worker_dead\|no_workers' || fail "workers have time to connect again"

# ---- Redis stays away ------------------------------------------------------------------

kill_hard "$redis"
until_true 60 "the broker says so by itself" sent ' /all .*"alert":"redis_away","state":"firing"'
start_redis "$tmp/s"
until_true 30 "and when Redis is back" sent ' /all .*"alert":"redis_away","state":"resolved"'
equal "each once" 2 "$(grep -c ' /all .*"alert":"redis_away"' received)"
equal "but not to a hook that refuses faults" 0 "$(grep -c ' /few .*redis_away' received)"
passed
