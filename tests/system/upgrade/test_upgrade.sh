#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A fleet goes from the previous release to this one and back, while clients of both
# queue tasks and wait for them: tests/upgrade. Every task runs once, and Redis refuses
# no call. What the previous release then reads is right, or fails loudly.
# With FUNCTIONS=no, Redis has no functions, so each release runs its own scripts.
. "$(dirname "$0")/../lib.sh"
app=$here/../upgrade
previous=$("$app/previous" 2>"$tmp/build.out")
case $? in
0) ;;
77) skip_all "git lacks the previous release" ;;
*) fail "building the previous release: $(tail "$tmp/build.out")" ;;
esac

options=()
[ "${FUNCTIONS:-yes}" = yes ] ||
    options=(--rename-command FCALL '' --rename-command FCALL_RO '' --rename-command FUNCTION '')
start_redis "$tmp/redis.sock" --appendonly yes "${options[@]}"
export STINT_URL=unix://$tmp/redis.sock STINT_PYTHON=$PYTHON \
    NODE_PATH=$NODE_MODULES

declare -A program=([old]=$previous/build/stint [new]=$STINT)
declare -A source=([old]=$previous [new]=$here/../..)
declare -A workers clients
for era in old new; do
    mkdir -p "$tmp/$era/node_modules"
    cp -r "$app"/app.* "${source[$era]}/client/python/stint" "$tmp/$era"
    cp -r "${source[$era]}/client/node" "$tmp/$era/node_modules/stint"
done

# start ERA NAME COMMAND...: in the background, with that release's packages
start() {
    env -C "$tmp/$1" ERA="$1" PYTHONPATH="$tmp/$1" \
        STINT_LIBRARY="${program[$1]%/*}/lua/library.lua" "${@:3}" \
        >>"$tmp/$1-$2.log" 2>&1 </dev/null &
    pids+=($!)
}
start_workers() { # ERA
    start "$1" py "${program[$1]}" worker --python app --group py --concurrency 2
    workers[$1]=$!
    start "$1" js "${program[$1]}" worker --node ./app.mjs --group js --processes 1
    workers[$1]+=" $!"
}
stop_workers() { # ERA
    local pid
    for pid in ${workers[$1]}; do
        kill -TERM "$pid"
        ended "$pid" 60
        equal "a worker of the $1 release leaves" 0 "$ended_status"
    done
}
start_clients() { # ERA
    start "$1" py-rounds env ROUNDS=1 "$STINT_PYTHON" app.py
    clients[$1-py]=$!
    start "$1" js-rounds env ROUNDS=1 node app.mjs
    clients[$1-js]=$!
}

has_rounds() { # CLIENT COUNT
    ! gone "${clients[$1]}" || fail "the client $1 has ended"
    [ "$(grep -cE '^[0-9]+$' "$tmp/$1-rounds.log")" -ge "$2" ]
}
has_noted() { # LINE PATTERN: from that line on
    tail -n "+$1" "$tmp/noted" | grep -E "$2" >/dev/null
}
# stage WHAT ERA...: each client ends a whole round, and workers of each ERA take part
stage() {
    local from client era language
    declare -A rounds
    from=$(($(wc -l <"$tmp/noted") + 1))
    for client in "${!clients[@]}"; do
        rounds[$client]=$(grep -cE '^[0-9]+$' "$tmp/$client-rounds.log")
    done
    for client in "${!clients[@]}"; do
        until_true 60 "$1: the client $client goes on" \
            has_rounds "$client" $((${rounds[$client]:-0} + 2))
    done
    for language in py js; do
        until_true 60 "$1: the schedule of $language goes on" has_noted "$from" "^$language-tick "
        for era in "${@:2}"; do
            until_true 60 "$1: the $era worker of $language works" \
                has_noted "$from" "^$language-.* $era\$"
        done
    done
}

: >"$tmp/noted"
"${program[old]}" outbox schema sqlite | "$STINT_PYTHON" -c 'import sqlite3, sys
sqlite3.connect(sys.argv[1]).executescript(sys.stdin.read())' "$tmp/outbox.db"
exits "a limit" 0 "${program[old]}" limit order --running 1 --group py
exits "a rate" 0 "${program[old]}" limit rate --rate 1000/1 --group py

start_workers old
start_clients old
stage before old
start_workers new
stage "during the upgrade" old new
stop_workers old
start_clients new
stage "after the upgrade" new
start_workers old
stage "during the rollback" old new
stop_workers new
stage "after the rollback" old

# The old reaper does its duties with today's functions.
exits "a task that nobody runs" 0 "${program[old]}" queue-task none --group py --id late \
    --stop-time +1s
exits "one that is not kept" 0 "${program[old]}" queue-task py_plain --group py --id brief \
    --args '["brief"]' --result-ttl 1
until_true 60 "the old reaper expires a task" has_status EXPIRED late
is_deleted() {
    ! "$STINT" task-status brief >/dev/null 2>&1
}
until_true 60 "and deletes one" is_deleted

touch "$tmp/enough"
for client in "${!clients[@]}"; do
    ended "${clients[$client]}" 120
    equal "the client $client has had all its results" 0 "$ended_status"
done
stop_workers old

equal "no task and no step has run twice" "" \
    "$(cut -d' ' -f1 "$tmp/noted" | grep -v -e -tick | sort | uniq -d)"
equal "a limit has kept the order of each round" "" "$(sed -n 's/-order\([0-9]\) .*/ \1/p' \
    "$tmp/noted" | awk '$2 != next_of[$1]++')"
equal "each schedule is there once" "js_tick py_tick" \
    "$("$STINT" schedules --json | grep -oP '^\{"id":"\K\w+_tick' | sort | xargs)"
# On a busy machine, a worker gives back tasks for which no process is ready.
# It rightly stands back from a function that fails on purpose, if it gets five such runs in a row.
equal "no worker has logged a problem" "" "$(grep -hE 'level=(warn|error)' "$tmp"/*.log |
    grep -vE 'event=stand_back function=(py_broken|py_flaky|js_flaky) ' |
    grep -vE 'ValueError|not yet|still loading|slower runs have all processes')"
# Redis counts these when a program finds out what it has to load.
equal "Redis has refused no call" "" "$(test_redis INFO errorstats |
    grep '^errorstat_' | grep -vE '^errorstat_(ERR|NOSCRIPT):')"
fsck_clean

# reads_alike FIELDS COMMAND...: these fields of its JSON have today's values, unless the
# previous release fails with a message.
reads_alike() {
    local pattern="\"($1)\": ?(\"[^\"]*\"|[0-9.]+)" now
    now=$("$STINT" "${@:2}" --json | grep -oE "$pattern" | sort)
    [ -n "$now" ] || fail "${*:2} shows none of $1"
    if "${program[old]}" "${@:2}" --json >"$tmp/read" 2>"$tmp/read.err"; then
        equal "the previous release reads ${*:2}" "$now" "$(grep -oE "$pattern" "$tmp/read" | sort)"
    else
        contains "the previous release refuses ${*:2}" "stint: " "$(<"$tmp/read.err")"
    fi
}
exits "a task that waits" 0 "$STINT" queue-task none --group py --id waits --limit order/a
reads_alike 'id|status' list --limit 0
reads_alike id list --limit 0 --tag customer-1
reads_alike id list --limit 0 --status FAILED
reads_alike id list --limit 0 --limit-key order/a
reads_alike 'function|digest|count|tasks' errors
reads_alike 'status|function' task-status late
reads_alike 'group_name|queued|running|completed|failed' stats
reads_alike 'id|owner' schedules
reads_alike 'limit|name|running|rate' limit order --group py
reads_alike 'reason|code' why waits
passed
