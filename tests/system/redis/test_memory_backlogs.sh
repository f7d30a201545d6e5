#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Backlogs of workflows with more large values than Redis has room for. Each one drains, with
# functions and with scripts. SOAK_MB sets the limit, SOAK_TIMES how often a backlog would fill it,
# and SOAK_BACKLOGS which ones run: see backlog_tasks.py.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
cd "$tmp" || exit 1

mb=${SOAK_MB:-20}
doc_clients
cp "$here"/redis/backlog_tasks.* .

backlogs() { # SERVER BACKLOGS [OPTION of Redis]...
    local first second
    start_redis "$tmp/$1/socket" --maxmemory "${mb}mb" "${@:3}"
    export STINT_URL=unix://$tmp/$1/socket
    # The heartbeat is the default one, as it decides how often the reaper looks.
    "$STINT" worker --python backlog_tasks --concurrency 4 >"python-$1.log" 2>&1 </dev/null &
    first=$!
    "$STINT" worker --node backlog_tasks.mjs --concurrency 4 --processes 1 >"node-$1.log" 2>&1 </dev/null &
    second=$!
    pids+=("$first" "$second")
    exits "$1: Python works" 0 "$STINT" queue-task write --args '[1]' --wait
    exits "$1: Node.js works" 0 "$STINT" queue-task node.ingest --args '[false]' --wait
    # shellcheck disable=SC2086
    "$PYTHON" backlog_tasks.py $((mb << 20)) 4 "${SOAK_TIMES:-2}" $2 || fail "$1: a backlog"
    ok "$1: all drain"
    fsck_clean
    kill "$first" "$second"
    wait "$first" "$second"
    forget "$first"
    forget "$second"
}

backlogs functions "${SOAK_BACKLOGS:-blobs ingest-wait results-wait nested cache node-wait}"
backlogs scripts "${SOAK_BACKLOGS:-ingest-wait}" \
    --rename-command FCALL '' --rename-command FCALL_RO '' --rename-command FUNCTION ''
passed
