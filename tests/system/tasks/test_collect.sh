#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Many tasks in one call, with each kind of function. All do what the first
# argument of a task says, see `many` in noop.c.
. "$(dirname "$0")/../lib.sh"

root=$here/../..
cd "$tmp" || fail "no directory"
cat >tasks.py <<'END'
import os, time
from stint import NoRetry, task

@task(name="many", collect=True)
def many(runs):
    for run in runs:
        word = run.args[0]
        run.log("seen " + run.id)
        if word == "crash":
            os._exit(3)
        while word == "stay" and not run.is_cancelled():
            run.progress(1, "stays")
            time.sleep(0.01)
        if word != "skip":
            run.answer(NoRetry("bad") if word == "bad" else len(runs))

task(name="list", collect=True)(lambda runs: [7, ValueError("no")])
task(name="noop")(lambda word: None)
END
cat >tasks.mjs <<END
import {NoRetry, serve, task} from '$root/client/node/index.js';
import {once} from 'node:events';
task('many', async (runs) => {
    for (const run of runs) {
        const [word] = run.task.args;
        run.log('seen ' + run.id);
        if (word === 'crash')
            process.exit(3);
        if (word === 'stay' && !run.isCancelled) {
            run.progress(1, 'stays');
            await once(run.signal, 'abort');
        }
        if (word !== 'skip')
            run.answer(word === 'bad' ? new NoRetry('bad') : runs.length);
    }
}, {collect: true});
task('list', () => [7, Promise.reject(new Error('no'))], {collect: true});
task('noop', () => {});
serve();
END
cat >tasks.sh <<'END'
mapfile -t lines
for line in "${lines[@]}"; do
    [[ $line =~ \"id\":\"([^\"]*) ]] && id=${BASH_REMATCH[1]}
    echo "seen $id"
    case $line in
    *'["crash"'*) exit 3 ;;
    *'["stay"'*) echo stays; sleep 1000 ;;
    *'["late"'*) sleep 20 ;;
    *'["skip"'*) ;;
    *'["garble"'*) echo "{$id" >&3 ;;
    *'["bad"'*) echo "{\"id\":\"$id\",\"error\":\"bad\",\"retry\":\"never\"}" >&3 ;;
    *) echo "{\"id\":\"$id\",\"result\":${#lines[@]}}" >&3 ;;
    esac
done
END
declare -A how=([exec]='"exec": ["bash", "tasks.sh"]'
    [thread]='"module": "'$NOOP_MODULE'"'
    [process]='"module": "'$NOOP_MODULE'", "isolation": "process"')
have python3 && how[python]='"child": ["python3", "-Bm",
    "stint", "tasks"], "setenv": {"PYTHONPATH": "'$root/client/python'"}'
have node && how[node]='"child": ["node", "tasks.mjs"]'

configure() { # KIND TASKS WAIT [ENTRIES]
    echo "{\"concurrency\": 1, \"tasks\": {\"many\": {${how[$1]},
        \"collect\": {\"tasks\": $2, \"wait\": $3}}${4:-}}}" >worker.json
}
queue() { # FUNCTION WORD[,OPTIONS]...: their ids to $ids
    local function=$1 task
    shift
    ids=()
    for task; do
        ids+=("t$((++serial))")
        echo "{\"function\": \"$function\", \"id\": \"t$serial\",
            \"args\": [\"${task%%,*}\"]${task#"${task%%,*}"}}" | tr -d '\n'
        echo
    done >tasks.jsonl
    "$STINT" queue-task --file tasks.jsonl >/dev/null 2>queue.log || fail queue
}
ends() { # of $ids: the status of each, and its result
    local id
    timeout "$patience" "$STINT" wait "${ids[@]}" >/dev/null 2>&1
    for id in "${ids[@]}"; do
        echo "$(field status "$id") $(field result "$id" --output)"
    done | sed 's/null//' | xargs
}
shown() { "$STINT" task-status --json --output "$1"; }
stays() { [[ $(shown "$1") == *stays* ]]; }
leave() {
    kill "$worker_pid"
    ended "$worker_pid" 10
    equal "the worker leaves" 0 "$ended_status"
}
serial=0 stay='stay,"sync_output":0.1,"timeout":1000'

for kind in "${!how[@]}"; do
    more=", \"noop\": {${how[$kind]}, \"collect\": {\"tasks\": 2}}"
    [[ ${how[$kind]} == *child* ]] && more+=${more/noop/list}
    configure "$kind" 3 60 "$more"
    worker "$kind" --shutdown 0.1
    queue many ok 'bad,"retry_failed":5' skip
    equal "$kind: each has its answer" "COMPLETED 3 FAILED COMPLETED" "$(ends)"
    equal "its error" bad "$(field error "${ids[1]}" --output)"
    contains "its output" "seen ${ids[1]}" "$(shown "${ids[1]}")"

    queue many ok ok 'stay,"timeout":0.1'
    equal "its timeout" "COMPLETED 3 COMPLETED 3 TIMEOUT" "$(ends)"
    if [ "$kind" = exec ]; then
        queue many ok ok 'late,"timeout":0.3'
        equal "also where nothing wakes the worker" \
            "COMPLETED 3 COMPLETED 3 TIMEOUT" "$(ends)"
        queue many ok garble skip
        equal "a wrong line" "COMPLETED 3 FAILED COMPLETED" "$(ends)"
        contains "is named" "line 1 of the answers" "$(shown "${ids[1]}")"
    else
        queue many ok "$stay" ok
        until_true 10 "progress is shown" stays "${ids[1]}"
        exits "one is stopped" 0 "$STINT" stop-task "${ids[1]}"
        equal "the others go on" "COMPLETED 3 STOPPED COMPLETED 3" "$(ends)"
        queue noop ok ok
        if [ "$kind" = node ] || [ "$kind" = python ]; then
            until_true 10 "a function for one task gives them back" \
                grep -q "release id=${ids[1]} .*it needs" "$tmp/$kind.log"
            exits "until they are stopped" 0 "$STINT" stop-task "${ids[@]}"
        else
            equal "a function for one task" "FAILED FAILED" "$(ends)"
        fi
    fi
    if [ "$kind" != thread ]; then
        queue many ok crash ok
        equal "answers outlive a crash" "COMPLETED 3 FAILED COMPLETED 1" "$(ends)"
    fi
    if [[ $more == *'"list"'* ]]; then
        queue list ok ok ok
        equal "a list of answers, which must fit" "COMPLETED 7 FAILED FAILED" "$(ends)"
    fi

    queue many ok ok "$stay"
    until_true 10 "a call stays" stays "${ids[2]}"
    leave
    equal "answers are reported, the rest goes back" "COMPLETED QUEUED" \
        "$(field status "${ids[1]}") $(field status "${ids[2]}")"
    exits "it is removed" 0 "$STINT" stop-task "${ids[2]}"

    echo "{\"concurrency\": 1, \"tasks\": {\"many\": {${how[$kind]}}}}" >worker.json
    [ "$kind" != exec ] || continue
    queue many ok bad
    worker "$kind"
    equal "without collect" "COMPLETED 1 FAILED" "$(ends)"
    leave
done

# ---- Gathering ----------------------------------------------------------------

configure thread 100 60 ', "nap": {"exec": ["sleep", "1000"]}'
for i in {1..100}; do
    echo '{"function": "many", "id": "m'"$i"'", "args": ["ok"], "group_name": "mixed"}'
    echo '{"function": "nap", "group_name": "mixed"}'
done >tasks.jsonl
exits "two functions in turns" 0 "$STINT" queue-task --file tasks.jsonl
worker mixed --group mixed --concurrency 2 --shutdown 0.1
ids=(m1 m100)
equal "two slots gather 100" "COMPLETED 100 COMPLETED 100" "$(ends)"
[ "$(count_status QUEUED)" -ge 98 ] || fail "it hoards tasks of another function"
leave

configure process 100 0.1
big=$(printf '%0900000d' 0)
for i in 1 2 3 4 5; do
    echo '{"function": "many", "id": "b'$i'", "args": ["ok", "'"$big"'"]}'
done >tasks.jsonl
exits "large tasks" 0 "$STINT" queue-task --file tasks.jsonl
worker large
ids=(b3 b4)
equal "a call has 3 MiB, and the wait ends" "COMPLETED 3 COMPLETED 2" "$(ends)"
leave

how[old]='"child": ["'$(dirname "$NOOP_MODULE")'/child_helper"]'
configure thread 100 60 ", \"echo\": {${how[old]}, \"collect\": {\"tasks\": 2}}"
worker waits --grace 0.1 --concurrency 2
queue echo ok
unfit=${ids[0]}
until_true 10 "a child that does not know of it is named" \
    grep -q "cannot take many tasks" "$tmp/waits.log"
queue many ok ok ok
until_true 10 "tasks wait for more" has_status RUNNING "${ids[2]}"
exits "one is stopped" 0 "$STINT" stop-task "${ids[1]}"
until_true 10 "before the call" has_status STOPPED "${ids[1]}"
configure thread 2 60
kill -HUP "$worker_pid"
equal "the task of that child waits" QUEUED \
    "$(field status "$unfit")"
equal "a reload ends the wait" "COMPLETED 2 STOPPED COMPLETED 2" "$(ends)"
queue many ok 'hang,"timeout":0.1'
equal "a thread that goes on is given up" "COMPLETED 2 TIMEOUT" "$(ends)"
touch go
until_true 10 "and returns" grep -q event=return waits.log
queue many ok
until_true 10 "a task waits" has_status RUNNING "${ids[0]}"
leave
equal "a shutdown ends the wait" "COMPLETED 1" "$(ends)"

configure exec 3 60
queue many ok ok
worker dies
until_true 10 "two tasks wait" has_status RUNNING "${ids[1]}"
lose_worker "$worker_pid"
start_reaper
configure exec 1 0
worker heir
equal "tasks of a lost worker run elsewhere" "COMPLETED 1 COMPLETED 1" "$(ends)"
leave

configure exec 3 60
export STINT_KEY_FILE=$tmp/keys
exits "a key" 0 "$STINT" key add
queue many ok bad ok
worker keyed
equal "encrypted tasks" "COMPLETED 3 FAILED COMPLETED 3" "$(ends)"
leave

how[filled]='"exec": ["echo", "{args}"]'
while read -r kind tasks wait why; do
    configure "$kind" "$tasks" "$wait"
    contains "refused: $why" "$why" "$("$STINT" worker --config worker.json --drain 2>&1)"
done <<'END'
exec 1001 0 tasks must be from 1 to 1000
exec 5 -1 wait must be from 0 to 60
exec 5 1,"size":1 collect: must be as
filled 5 1 does not go with placeholders
END
fsck_clean
passed
