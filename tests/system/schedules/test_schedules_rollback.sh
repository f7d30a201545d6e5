#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# After a rolling rollback, the earlier schedules come back when the last worker of the later
# release has gone. That holds for Python and Node.js, also with a worker inside the application.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || exit 1
root=$here/../..

start_redis "$tmp/s"
export STINT_URL=unix://$tmp/s
export PYTHONPATH=$root/client/python NODE_PATH=$NODE_MODULES
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
export STINT_LIBRARY
mkdir node_modules
ln -s "$root/client/node" node_modules/stint

cat >tasks.py <<'END'
import os, signal, stint

@stint.task(cronline="0 3 29 2 *", id=os.environ["OWNER"] + "-" + os.environ["CODE"])
def backup(): ...

stint.sync_schedules(os.environ["OWNER"])
if __name__ == "__main__":
    with stint.Worker(program=os.environ["STINT"]):
        signal.pause()
END
cat >tasks.mjs <<'END'
import {startWorker, syncSchedules, task} from 'stint';
const {OWNER, CODE, STINT} = process.env;
task('digest', {cronline: '0 3 29 2 *', id: `${OWNER}-${CODE}`}, () => {});
await syncSchedules(OWNER);
if (OWNER === 'node_inside')
    await startWorker({program: STINT});
END

# release CODE: starts a worker of each kind, and sets $started to their processes.
release() {
    started=()
    one() {
        CODE=$1 OWNER=$2 "${@:3}" >>"$1.log" 2>&1 </dev/null &
        started+=("$!")
        pids+=("$!")
    }
    one "$1" python "$STINT" worker --python tasks --concurrency 1
    one "$1" node "$STINT" worker --node ./tasks.mjs --concurrency 1
    one "$1" python_inside python3 tasks.py
    one "$1" node_inside node tasks.mjs
}
are_of() {
    [ "$("$STINT" schedules --json | grep -oP '"id":"\K[^"]+' | LC_ALL=C sort | xargs)" = \
        "node-$1 node_inside-$1 python-$1 python_inside-$1" ]
}
# Redis knows of so many workers that they declare schedules.
are_known() {
    [ "$(redis-cli -s "$tmp/s" --scan --pattern '{stint}:declares:*' | wc -l)" -ge "$1" ]
}

release a
until_true 60 "the first release declares its schedules" are_known 4
until_true 60 "they are in force" are_of a
release b
until_true 60 "the second one declares its own" are_known 8
until_true 60 "and the newest are in force" are_of b
kill "${started[@]}"
until_true 60 "without its workers, the earlier schedules come back" are_of a
fsck_clean
passed
