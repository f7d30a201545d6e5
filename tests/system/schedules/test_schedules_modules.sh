#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Several modules synchronize one owner. No worker and no import makes a schedule anew, whichever of
# the modules it loads. A schedule that has left its module goes. That holds for Python and Node.js.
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

# module NAME ID: writes a module with the schedules of a function and of `more`, in each language.
module() {
    cat >"$1.py" <<END
import stint
stint.sync_schedules("py", [{"id": "py-$1", "function": "f", "cronline": "0 3 29 2 *"}])

@stint.task(cronline="0 3 29 2 *", id="py-$2")
def $2(): ...
END
    cat >"$1.mjs" <<END
import {syncSchedules, task} from 'stint';
await syncSchedules('js', {more: [{id: 'js-$1', function: 'f', cronline: '0 3 29 2 *'}]});
task('$2', {cronline: '0 3 29 2 *', id: 'js-$2'}, () => {});
END
}
# work MODULE...: runs a worker in each language until it has served a task.
work() {
    local name options=() main
    main=main$(printf '_%s' "$@").mjs
    : >"$main"
    for name in "$@" ping; do
        options+=(--python "$name")
        echo "await import('./$name.mjs');" >>"$main"
    done
    serve "${options[@]}"
    serve --node "./$main"
}
serve() {
    "$STINT" worker "$@" --concurrency 1 >>worker.log 2>&1 </dev/null &
    local pid=$!
    pids+=("$pid")
    "$STINT" wait "$("$STINT" queue-task ping)" --timeout 60 >/dev/null || fail "$(cat worker.log)"
    kill "$pid"
    wait "$pid"
}
stopped() {
    "$STINT" schedules --json | grep '"status":"STOPPED"' | grep -oP '"id":"\K[^"]+' | LC_ALL=C sort | xargs
}

printf 'import stint\n@stint.task\ndef ping(): ...\n' >ping.py
echo "import {task} from 'stint'; task('ping', () => {});" >ping.mjs
module backups dump
module reports sums
all=(js-backups js-dump js-reports js-sums py-backups py-dump py-reports py-sums)
work backups reports
for id in "${all[@]}"; do
    "$STINT" stop-task "$id" >/dev/null || fail "$id is missing"
done

work backups reports
equal "a restart makes no schedule anew" "${all[*]}" "$(stopped)"
python3 reports.py 2>>import.log || fail "$(cat import.log)"
node reports.mjs 2>>import.log || fail "$(cat import.log)"
equal "an import removes nothing" "${all[*]}" "$(stopped)"

work backups
work reports
for id in "${all[@]}"; do
    "$STINT" stop-task "$id" >/dev/null 2>&1
done
module backups copy
work backups
equal "a worker removes only what has left its own modules" \
    "js-backups js-reports js-sums py-backups py-reports py-sums" "$(stopped)"

# stop_all: marks the schedules, since one that is made anew is active.
stop_all() {
    for id in $("$STINT" schedules --json | grep -oP '"id":"\K[^"]+'); do
        "$STINT" stop-task "$id" >/dev/null 2>&1
    done
}
stop_all
before=$(stopped)
work backups reports
work backups
equal "a worker with some of the modules removes nothing" "$before" "$(stopped)"

module mail send
work mail reports
stop_all
before=$(stopped)
work backups reports
work mail reports
equal "workers that share a module remove nothing" "$before" "$(stopped)"
module mail post
work mail reports
equal "but for what has left their modules" "${before// ??-send/}" "$(stopped)"
fsck_clean
passed
