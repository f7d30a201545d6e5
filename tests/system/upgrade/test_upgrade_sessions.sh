#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The worker and the reaper of the previous release meet sessions, which they do not know.
# They complete no task without its store, start none at a blocked key, and delete no value.
# With FUNCTIONS=no, Redis has no functions, so each release runs its own scripts.
. "$(dirname "$0")/../lib.sh"
previous=$("$here/../upgrade/previous" 2>"$tmp/build.out")
case $? in
0) ;;
77) skip_all "git lacks the previous release" ;;
*) fail "building the previous release: $(tail "$tmp/build.out")" ;;
esac

options=()
[ "${FUNCTIONS:-yes}" = yes ] ||
    options=(--rename-command FCALL '' --rename-command FCALL_RO '' --rename-command FUNCTION '')
start_redis "$tmp/redis.sock" "${options[@]}"
export STINT_URL=unix://$tmp/redis.sock STINT_PYTHON=$PYTHON PYTHONPATH=$here/../../client/python \
    STINT_LIBRARY=${STINT%/*}/lua/library.lua
cp "$here/../upgrade/chat.py" "$tmp"
cd "$tmp" || fail "no directory"

start_worker() { # ERA PROGRAM
    ERA=$1 "$2" worker --python chat --concurrency 2 >>"$tmp/$1.log" 2>&1 </dev/null &
    worker_pid=$!
    pids+=("$worker_pid")
}
stop_worker() {
    kill -TERM "$worker_pid"
    ended "$worker_pid" 60
}
queue() { # FUNCTION KEY ID [OPTION...]
    exits "queueing $3" 0 "$STINT" queue-task "$1" --limit "chat/$2" --id "$3" --args "[\"$3\"]" "${@:4}"
}
values() {
    for key in 1 2 3; do
        "$STINT" session "chat/$key" | sed -n 's/^value *//p'
    done | paste -sd' '
}
has_noted() {
    grep -qx "$1" noted
}
is_deleted() {
    ! "$STINT" task-status "$1" >/dev/null 2>&1
}

exits "children are held" 0 "$STINT" limit gate --pause
start_worker new "$STINT"
queue add 1 a
queue add 1 b --vars '{"calls": true}'
queue add 1 c
queue add 2 x --result-ttl 2
until_true 60 "a task has stored" has_status COMPLETED a
until_true 60 "the next one has begun" has_noted "b new"
until_true 60 "so has one of another key" has_noted "x new"
until_true 60 "the workflow waits for its child" has_status QUEUED b
stop_worker

exits "the old worker refuses an application that declares a session" 2 \
    env ERA=new timeout 60 "$previous/build/stint" worker --python chat --concurrency 1
contains "and says so" "limits: chat:" "$errout"
start_worker old "$previous/build/stint"
exits "a task without a session" 0 "$STINT" queue-task child --id plain --result-ttl 1
until_true 60 "the old worker runs it" has_noted "child old"
until_true 60 "and the old reaper deletes it" is_deleted plain
until_true 60 "and the task that has stored" is_deleted x
queue put 3 y
until_true 60 "it begins a task that only stores" has_noted "y old"
exits "the child may start" 0 "$STINT" limit gate --resume
until_true 60 "it replays the workflow" has_noted "b old"
stop_worker
equal "it has completed none of them" "QUEUED QUEUED QUEUED" \
    "$(for id in b c y; do field status $id; done | xargs)"
equal "no task has passed the workflow" "" "$(grep '^c ' noted)"
equal "the values are as they were" '["a"] ["x"] none' "$(values)"

start_worker new "$STINT"
until_true 60 "a new worker completes the chat" has_status COMPLETED c
until_true 60 "and the other task" has_status COMPLETED y
equal "no store is lost" '["a","b","c"] ["x"] ["y"]' "$(values)"
fsck_clean
passed
