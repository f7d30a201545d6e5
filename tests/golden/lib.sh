# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# What the makers of golden applications and their tests share, see README.md. Source
# it after tests/system/lib.sh. It starts a Redis, and changes into a folder that has
# the applications and the packages: those of $PACKAGES, or else of this checkout.
# shellcheck disable=SC2154 # lib.sh sets here and tmp
golden=$(cd "$here/../golden" && pwd)
packages=${PACKAGES:-$golden/../../client}
for_ever=10000000000 # the longest result_ttl

export STINT_URL=unix://$tmp/redis.sock
start_redis "$tmp/redis.sock"

# These are copies, so that a stored traceback names no folder of a checkout.
mkdir "$tmp/node_modules"
cp -r "$golden"/apps/* "$packages/python/stint" "$tmp"
cp -r "$packages/node" "$tmp/node_modules/stint"
cd "$tmp" || fail "no directory"
export STINT_LIBRARY=${STINT%/*}/lua/library.lua STINT_PYTHON=$PYTHON \
    PYTHONPATH=$tmp:${PYTHONPATH:-} NODE_PATH=${NODE_PATH:-$NODE_MODULES} C_FORCE_ROOT=1

# The applications put this word into their results: "then" while the data are made,
# and "now" in the tests.
export ERA=now

s() {
    "$STINT" "$@" >"$tmp/out" 2>&1 || fail "$*: $(<"$tmp/out")"
}

gold() {
    python3 "$golden/golden.py" "$tmp/redis.sock" "$@" || fail "golden.py $1"
}

workers=()
serve() { # NAME OPTIONS...
    "$STINT" worker --name "$@" >>"$tmp/$1.log" 2>&1 </dev/null &
    pids+=("$!")
    workers+=("$!")
}

serve_workflows() { # [SUFFIX]: also the groups whose names end in it
    serve py --python flows --threads 16 --group "py${1:+,py$1}"
    serve js --node ./flows.mjs --processes 1 --concurrency 16 --group "js${1:+,js$1}"
    STINT_KEY_FILE=$tmp/keys serve py-sealed --python flows --concurrency 1 --group py-sealed
    STINT_KEY_FILE=$tmp/keys serve js-sealed --node ./flows.mjs --processes 1 --group js-sealed
}

serve_sagas() {
    serve py --python sagas --threads 16 --group py,kept
    serve js --node ./sagas.mjs --processes 1 --concurrency 16 --group js
    serve_go
}

serve_agents() {
    serve py --python agents --processes 1 --concurrency 4 --group py
    serve js --node ./agents.mjs --processes 1 --concurrency 4 --group js
}

serve_go() {
    cp -r "$packages/go" stint-go
    cp -r flows-go stint-go
    go -C stint-go build -o "$tmp/go-worker" ./flows-go || fail "building the worker in Go"
    PATH=${STINT%/*}:$PATH ./go-worker >>"$tmp/go.log" 2>&1 </dev/null &
    pids+=("$!")
    workers+=("$!")
}

workers_stop() {
    local pid
    kill "${workers[@]}"
    for pid in "${workers[@]}"; do ended "$pid" 20; done
    workers=()
}

states() {
    "$STINT" list --limit 0 --json 2>/dev/null |
        sed -E 's/^\{"id":"([^"]*)".*"status":"([A-Z]*)".*/\1 \2/' | LC_ALL=C sort
}

# golden_save FOLDER: kills the workers, and saves what they leave behind
golden_save() {
    local pid
    [ -e "$1" ] && fail "$1 is there: released data stay as they are"
    for pid in "${workers[@]}"; do kill_hard "$pid"; done
    fsck_clean
    mkdir -p "$1"
    states >"$1/states"
    LC_ALL=C sort "$tmp/noted" >"$1/noted"
    gold save "$1"
}

golden_open() { # FOLDER
    : >"$tmp/noted"
    gold load "$1"
    fsck_clean
    equal "${1##*/}: every task is in the state it was in" "$(<"$1/states")" "$(states)"
}

says() { # PATTERN ARGUMENTS...: of the program
    "$STINT" "${@:2}" 2>&1 | grep -E -- "$1" >/dev/null
}

noted() { # ID: what its runs have done, in order
    sed -n "s/^$1 //p" "$tmp/noted" | xargs
}

# Each language synchronizes the schedules of its functions, as the owner py or js.
sync_in_python() {
    "$STINT_PYTHON" -c 'import flows, stint; print(stint.sync_schedules("py"))'
}
sync_in_node() {
    node --input-type=module -e 'import "./flows.mjs"; import {syncSchedules} from "stint";
        console.log(JSON.stringify(await syncSchedules("js")));'
}

sql() { # STATEMENTS: for the database of orders.py
    "$STINT_PYTHON" -c 'import sqlite3, sys
sqlite3.connect("orders.db", timeout=60).executescript(sys.argv[1])' "$1" || fail "$1"
}

rows_are() { # COUNT CONDITION: of the rows of its outbox
    [ "$1" = "$("$STINT_PYTHON" -c 'import sqlite3, sys
print(*sqlite3.connect("orders.db", timeout=60).execute(sys.argv[1]).fetchone())' \
        "select count(*) from stint_outbox where $2")" ]
}
