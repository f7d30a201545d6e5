#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What is written on a function in Python, Node.js or worker.json holds for tasks
# that are queued by its name, before and after a worker has started.
. "$(dirname "$0")/../lib.sh"
root=$here/../..
cd "$tmp" || exit 1
exits "Redis" 0 "$STINT" embedded start
STINT_URL=$("$STINT" embedded url)
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
export STINT_URL STINT_LIBRARY NODE_PATH
export PYTHONPATH=$root/client/python PYTHONDONTWRITEBYTECODE=1

# Each function fails once, and fails for good if it overlaps with another run.
cat >tasks.py <<'END'
import os, time
from stint import NoRetry, current_run, task

@task(timeout=3600, retry_failed=5, retry_delay=0, limits=["api"], result_ttl=999)
def python():
    try:
        os.mkdir("inside")
    except FileExistsError:
        raise NoRetry("overlap")
    time.sleep(0.05)
    os.rmdir("inside")
    if current_run().attempt == 1:
        raise OSError("429")
    return current_run().task["timeout"]

@task(unique=True)
def once(*args):
    pass
END
cat >tasks.mjs <<END
import {serve, task} from '$root/client/node/index.js';
task('node', {timeout: 3600, retry_failed: 5, retry_delay: 0}, (run) => {
    if (run.attempt === 1)
        throw new Error('429');
    return run.task.timeout;
});
task('keyed', {unique: 'a key', unique_for: 600}, () => {});
serve();
END
serve() { # NAME GROUP CHILD
    echo "{\"tasks\": {\"*\": {\"child\": $3}, \"program\": {\"exec\": [\"false\"],
        \"retry_failed\": 2, \"retry_delay\": 0}}}" >worker.json
    worker "$1" --group "$2" --group parted --concurrency 4
    until_true 30 "worker $1 has declared its functions" declared "$2" program
}
declared() { [ "$(test_redis HEXISTS "{stint:$1}:functions" "$2")" = 1 ]; }
by_python() { python3 -c "import stint; print(stint.Client().queue_task($1))"; }
by_node() {
    node --input-type=module -e "import {defaultClient} from '$root/client/node/index.js';
        console.log(await defaultClient().queueTask($1)); process.exit();"
}

exits "a limit" 0 "$STINT" limit api --running 1
exits "parts" 0 "$STINT" group parted --parts 4
early=("$("$STINT" queue-task python)" "$(by_python "'python'")" "$(by_node "'python'")"
    "$(test_redis FCALL stint_add 1 '{stint:main}' '{"function": "python"}')")
early_node=$("$STINT" queue-task node --group js)
serve w1 main '["python3", "-m", "stint", "tasks"]'
serve w2 js '["node", "tasks.mjs"]'
late=("$("$STINT" queue-task python)" "$(by_python "'python'")" "$(by_node "'python'")")
for id in "${early[@]}" "${late[@]}" "$early_node"; do
    exits "$id completes" 0 "$STINT" wait "$id" --timeout 30
    equal "its timeout" 3600 "$(field result "$id" --output)"
done
equal "the retention" 999 "$(field result_ttl "${early[0]}")"
exits "an explicit 0 wins" 1 "$STINT" queue-task python --retry-failed 0 --wait
exits "a program fails" 1 "$STINT" queue-task program --id p --wait
equal "after the retries of its entry" 3 "$(field times_failed p)"

# Only the client can make a key that fits encryption and parts.
unique_ids() { # GROUP FUNCTION
    "$STINT" queue-task "$2" --group "$1" --args '["a"]' --start-time +1h
    by_python "'$2', ['a'], group='$1', start_time='+1h'"
    by_node "'$2', ['a'], {group: '$1', start_time: '+1h'}"
}
for part in parted parted~1 parted~2 parted~3; do
    until_true 30 "$part knows the functions" eval "declared $part once && declared $part keyed"
done
equal "one task for all clients" "4" "$({
    unique_ids main once
    test_redis FCALL stint_add 1 '{stint:main}' '{"function": "once", "args": ["a"]}'
} | uniq -c | awk '{print $1}')"
equal "also with a key of its own" 3 "$(unique_ids parted keyed | uniq -c | awk '{print $1}')"
export STINT_KEY_FILE=$tmp/keys
exits "a key" 0 "$STINT" key add
equal "also encrypted, in parts" 3 "$(unique_ids parted once | uniq -c | awk '{print $1}')"
unset STINT_KEY_FILE

exits "the schedules of unique functions in Python" 0 python3 -c 'import stint, tasks
stint.task(name="nightly", cronline="0 0 29 2 *", unique=True)(lambda: None)
stint.sync_schedules("python")
tasks.once.schedule("weekly", "0 0 29 2 *")'
exits "and in Node.js" 0 node --input-type=module -e "
    import {syncSchedules, task} from '$root/client/node/index.js';
    task('daily', {cronline: '0 0 29 2 *', unique: true, on_duplicate: 'refuse'}, () => {});
    await syncSchedules('node');
    await task('one', {unique: true}, () => {}).schedule('hourly', '0 0 29 2 *');
    process.exit();"
for id in nightly weekly daily hourly; do
    equal "$id has no unique key" false "$(field unique "$id")"
done

test_redis FLUSHALL >/dev/null
until_true 30 "the options come back after a loss of data" declared main python
fsck_clean
passed
