#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What an action by a filter leaves alone, and that it works in a full Redis.
# shellcheck disable=SC2317 # functions are called by until_true
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
. "$here/workflow_lib.sh"
redis_up
redis_wait
with_python_workflows
cat >narrow.py <<'END'
import stint

@stint.task
def approves():
    stint.current_run().wait_for("approval", timeout=3600)

@stint.task
def naps():
    stint.current_run().sleep("nap", 3600)

@stint.task
def child():
    pass

@stint.task
def calls():
    stint.current_run().call("child", child.options(start_time="+1h"))

@stint.task
def hook():
    raise RuntimeError("503")
END
sed -i 's/workflow_tasks/narrow/' worker.json
count() { "$STINT" list --json "$@" | wc -l; }
are() { [ "$(count "${@:2}")" = "$1" ]; }
numbers() { echo "$(json_field "done" <<<"$out") $(json_field skipped <<<"$out")"; }

worker w
for name in approves naps calls; do
    s queue-task "$name" --id "$name" --tag flow
done
until_true 60 "three workflows wait" are 3 --kind paused

exits "run-now" 0 "$STINT" run-now --matching --function approves --yes --json
equal "counts a wait for a signal" "0 1" "$(numbers)"
exits "run-now" 0 "$STINT" run-now --matching --function naps --yes --json
ends COMPLETED naps
equal "and has left that wait" paused "$(listed kind approves)"

exits "a dry run" 0 "$STINT" stop-task --matching --function child --dry-run --json
equal "counts the workflow that waits for a child" 1 "$(json_field others_ended <<<"$out")"
s queue-task other --start-time +1h
exits "a purge" 0 "$STINT" group main --purge --yes --json
equal "leaves the workflows and their child" "1 3" "$(numbers)"
s run-now --matching --function child --yes
ends COMPLETED calls
s run-now approves
ends COMPLETED approves

# ---- A customer's backlog ---------------------------------------------------------------

s limit closed --running 0 --group jam
s queue-task once --group-name jam --limit closed/a
s queue-task daily --group-name jam --limit closed/a --period 86400 --repeats 0
jam=(delete-task --matching --group jam --waits-for limit --limit-key closed/a --yes)
exits "a deletion of what waits" 0 "$STINT" "${jam[@]}" --json
equal "leaves the schedule" "1 1" "$(numbers)"
exits "again" 0 "$STINT" "${jam[@]}"
contains "and says so" "1 schedules are left out" "$errout"
equal "unless it is named" "1 task deleted" "$("$STINT" "${jam[@]}" --kind schedule)"

# ---- A task that has expired after a failed run ----------------------------------------

s queue-task hook --id expired --retry-failed -1 --retry-delay 600 --stop-time +1h
until_true 60 "it waits for its retry" are 1 --kind retrying
s terminate --all
ended "$worker_pid" 30
s queue-task hook --id never --stop-time +1h
R FCALL stint_expire 1 '{stint:main}' 1 "$((($(date +%s) + 7200) * 1000))" 100
equal "two tasks have expired" 2 "$(count --status EXPIRED)"
equal "the one that has run is an error" 1 "$("$STINT" errors --json | json_field count)"
s requeue-task --matching --function hook --yes
equal "and only that is requeued" "QUEUED EXPIRED" "$(listed status expired) $(listed status never)"

# ---- A dependent whose parent stays as it is -------------------------------------------

start_reaper
s queue-task charge --id charge --batch order
s queue-task ship --id near --depends-on charge
s queue-task ship --id far --depends-on charge --group-name far
s queue-task ship --id last --after-batch order
s batch order --close
exits "a dry run" 0 "$STINT" delete-task --matching --function charge --dry-run --json
equal "counts the dependents, also that of the batch" 3 "$(json_field others_ended <<<"$out")"
s stop-task charge
until_true 10 "the dependents fail" are 3 --function ship --status FAILED
equal "a filter requeues them" "3 tasks queued again" "$("$STINT" requeue-task --matching --function ship --yes)"
until_true 10 "they fail again" are 3 --function ship --status FAILED
s requeue-task near far last
until_true 10 "their ids let them run" are 3 --function ship --kind due

# ---- Filters that cannot be applied ----------------------------------------------------

exits "an option is no value" 2 "$STINT" delete-task --matching --tag --dry-run --yes
exits "a filter twice" 2 "$STINT" errors --tag a --tag b
STINT_KEY_FILE=$tmp/keys s key add
STINT_KEY_FILE=$tmp/keys s queue-task sealed --args '["ann"]'
keyless exits "a search without the key" 1 "$STINT" list --text ann
contains "says so" "need the key" "$errout"
exits "an action without the key" 1 "$STINT" delete-task --matching --text ann --yes
equal "counts the task" "0 tasks deleted, 1 could not be" "$out"
exits "Python" 1 python3 -B -c "import stint
c = stint.Client()
print(c.act('delete', text='ann')['failed'])
list(c.search(text='ann'))"
contains "does the same" "need the key" "$errout"
equal "in an action" 1 "$out"
exits "Node.js" 0 node --input-type=module -e "import {Client} from '$here/../../client/node/index.js';
const c = new Client();
console.log((await c.act('delete', {text: 'ann'})).failed, await c.list({text: 'ann'}).catch((e) => e.code));
await c.close();"
equal "does the same" "1 STATE" "$out"

# ---- A full Redis ----------------------------------------------------------------------

s limit line --running 1
for action in stop delete; do
    seq 300 | sed "s|.*|{\"id\":\"$action&\",\"function\":\"$action\",\"limits\":[\"line\"]}\\
{\"function\":\"$action\",\"depends_on\":[\"$action&\"]}\\
{\"function\":\"$action\"}|" | s queue-task --file -
done
R CONFIG SET maxmemory 1
contains "Redis is full" OOM "$(R SET more 1)"
equal "it stops tasks" "900 tasks stopped" "$("$STINT" stop-task --matching --function stop --yes)"
equal "all of them" 900 "$(count --function stop --status STOPPED)"
for name in stop delete; do
    equal "it deletes tasks" "900 tasks deleted" "$("$STINT" delete-task --matching --function "$name" --yes)"
    equal "all of them" 0 "$(count --function "$name")"
done
R CONFIG SET maxmemory 0
fsck_clean
passed
