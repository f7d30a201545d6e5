#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Children that start slowly or not at all cost no task an attempt. The flags
# and the hello reach their settings, and SIGHUP follows a link.
. "$(dirname "$0")/../pool_lib.sh"

# ---- A slow start ------------------------------------------------------------

touch loading
exits "--start-timeout sets a bound" 2 "$STINT" worker --python x \
    --start-timeout 0.3
contains "and says so" "no hello within 0.3 s" "$errout"
queue early alone '["pid"]'
serve one --python x --processes 1 --max-tasks 1
until_true 10 "without it the worker waits" logged one "it is still starting"
until_true 10 "why says so" why_says early "it is still loading its tasks"
equal "and takes nothing" QUEUED "$(field status early)"
rm loading
ends COMPLETED early

# ---- A module that does not load for a while -----------------------------------

queue last alone '["wait", "go"]' --timeout 900
until_true 10 "a task runs" noted "run last"
touch broken go
queue_many 5 b alone '["pid"]'
until_true 10 "its process is not replaced" logged one "again_s=0.400"
equal "no task fails" "5 0" "$(count_status QUEUED) $(count_status FAILED)"
until_true 10 "why says so" why_says b1 \
    "cannot load its tasks: a child ended with exit status 1: ImportError: no module named billing"
rm broken
ends COMPLETED b{1..5}
until_true 10 "the trouble ends" logged one 'of=tasks text="it is over"'
equal "none has lost an attempt" 0 "$(field times_failed b1)"

# ---- A run that does not reach its function -------------------------------------

queue lazy other '["unrun", "driver"]'
until_true 10 "it goes back" logged one "it did not reach its function"
until_true 10 "with its error" logged one "it cannot run other: no driver yet"
queue beside alone '["pid"]'
ends COMPLETED beside
touch driver
ends COMPLETED lazy
equal "and has lost no attempt" 0 "$(field times_failed lazy)"
contains "its history says why" "could not start it" \
    "$("$STINT" task-status lazy --runs --json)"
leave

# ---- A hello that comes while the worker shuts down -------------------------------

touch loading
serve brief --python x --processes 1
until_true 10 "it has Redis" logged brief event=connect
test_redis CLIENT PAUSE 1500 >/dev/null
kill -TERM "$worker_pid"
rm loading
ended "$worker_pid" 30
equal "is no trouble" "" "$(grep 'it cannot run' brief.log)"

# ---- More processes fail to start, and one works --------------------------------

echo '{"tasks": {"alone": {"child": ["python3", "stint.py"], "concurrency": 4},
                 "typo": {"child": ["python3", "stint.py"], "concurrency": 4}}}' \
    >worker.json
serve grows --config worker.json --concurrency 4
queue holds alone '["wait", "go2"]' --timeout 900
queue unknown typo '["pid"]'
until_true 10 "the first process works" noted "run holds"
touch broken
queue_many 3 g alone '["pid"]'
until_true 10 "the others fail to start" logged grows "it cannot load its tasks"
until_true 10 "and their tasks go back" has_status QUEUED g3
touch go2
ends COMPLETED holds g{1..3}
equal "a function that the child lacks waits" QUEUED "$(field status unknown)"
rm broken
until_true 30 "and why says so" \
    why_says unknown "it cannot run typo: the child does not know it"
leave

# ---- Programs that cannot be started ----------------------------------------------

echo '{"tasks": {"tool": {"exec": ["./tool", "{args}"]},
                 "many": {"exec": ["./tool"], "collect": {"tasks": 2}},
                 "named": {"exec": ["{args.0}"]},
                 "alone": {"child": ["./child"], "processes": 1}}}' >worker.json
queue kid alone '["pid"]'
queue single tool '[1]'
queue member many '[]'
queue wrong named '["./none"]'
queue right named '["true"]'
serve programs --config worker.json
ends FAILED wrong
ends COMPLETED right
until_true 10 "the worker says why" logged programs \
    "it cannot run tool: cannot run ./tool: No such file or directory"
until_true 10 "a call goes back, too" logged programs "release id=member"
printf '#!/bin/sh\n' >new && chmod +x new && mv new tool
printf '#!/bin/sh\nexec python3 stint.py\n' >new && chmod +x new && mv new child
ends COMPLETED single member kid
for id in single member kid; do
    equal "$id has lost no attempt" 0 "$(field times_failed $id)"
done
leave

# ---- Settings -------------------------------------------------------------------

exits "--threads needs Python" 2 "$STINT" worker --node stint.py --threads 2
exits "--set needs a value" 2 "$STINT" worker --python x --set nice
exits "and a known key" 2 "$STINT" worker --python x --set nicer=1
contains "which is named" 'unknown key "nicer"' "$errout"
echo '{"settings": {"other": {"max_rss": "much"}}}' >hello.json
exits "a wrong setting in hello" 2 "$STINT" worker --python x
contains "is named" "other: max_rss: must be" "$errout"

echo '{"settings": {"other": {"collect": {"tasks": 3, "wait": 60}, "new": 1},
                    "alone": {"max_tasks": 2}, "shared": {"max_rss": 1}}}' \
    >hello.json
serve flags --django --python x --threads 7 --grace 2 --set nice=1
queue_many 3 c other '["tell"]'
ends COMPLETED c{1..3}
contains "--threads is the concurrency" concurrency=7 "$(cat flags.log)"
contains "the child is told" \
    '"options":{"grace":2.0,"threads":7},"argv":["--django","x"]' "$(result c1)"
contains "--set" "\"nice\":$(($(nice) < 19 ? $(nice) + 1 : 19))" "$(result c1)"
contains "collect" '"runs":3' "$(result c1)"
for id in alone1 alone2 alone3 shared1 shared2; do
    queue $id "${id%?}" '["pid"]'
    ends COMPLETED $id
done
equal "max_tasks keeps a process" "$(result alone1)" "$(result alone2)"
[ "$(result alone2)" != "$(result alone3)" ] || fail "max_tasks is not kept"
[ "$(result shared1)" != "$(result shared2)" ] || fail "max_rss is not kept"
until_true 10 "the log says why that process was replaced" \
    logged flags "event=retire pid=$(result shared1) text=\"it uses "
leave
rm hello.json

# ---- The link `current` -----------------------------------------------------------

for release in r1 r2 r3; do
    mkdir $release
    cp stint.py $release
done
touch r3/broken
# runs_in ID RELEASE
runs_in() {
    queue "$1" shared '["tell"]'
    ends COMPLETED "$1"
    contains "it runs $2, and may share with any concurrency" \
        "/$2\",\"nice\":$(nice),\"concurrent\":true" "$(result "$1")"
}
for how in shell flag; do
    ln -sfn r1 current
    if [ $how = shell ]; then
        cd current || fail "no link"
        serve $how --python x --concurrency 1 --max-tasks 1
        cd ..
    else
        serve $how --python x --concurrency 1 --max-tasks 1 --directory current
    fi
    runs_in ${how}1 r1
    ln -sfn r2 current
    kill -HUP "$worker_pid"
    until_true 10 "it reloads" logged $how "level=info event=reload"
    runs_in ${how}2 r2
    ln -sfn r3 current
    kill -HUP "$worker_pid"
    until_true 10 "a broken release is refused" logged $how refused
    runs_in ${how}3 r2
    runs_in ${how}4 r2 # in a process that began after that
    leave
done
fsck_clean
passed
