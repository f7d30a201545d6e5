# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# Clients in Python and Node.js that queue while something happens to Redis;
# sourced after lib.sh. Those whose library is not here are left out.
# PYTHON, PYTHONPATH and NODE_PATH say which are taken.
: "${tmp:?lib.sh goes first}" "${STINT_LIBRARY:=$(dirname "$STINT")/lua/library.lua}"
export STINT_LIBRARY
python=$PYTHON
export PYTHONPATH=$here/../../client/python${PYTHONPATH:+:$PYTHONPATH}
export PYTHONDONTWRITEBYTECODE=1 NODE_PATH
node_program=$(type -P node || type -P nodejs || echo false)
feeder_names=() feeder_pids=()

# Is there such a library? "node" needs node-redis. node-redis 4 has no Sentinel.
node_can() {
    "$node_program" -e '
        const [name, url] = process.argv.slice(1);
        const there = (name) => { try { return require(name); } catch {} };
        process.exit(+(name === "node" ? !there("redis")
            : name === "redis" && url.includes("+sentinel:")
                ? !there(name)?.createSentinel : !there(name)));
        ' "$1" "$STINT_URL"
}

# feeders_start GROUP SECONDS NAME...: SECONDS is the time for a call
feeders_start() {
    local group=$1 name file
    export FEED_TIMEOUT=$2
    shift 2
    for name; do
        case $name in
        py | cluster | sentinel)
            file=("$python" "$here/cluster/feed.py")
            ;;
        *)
            node_can "$name" || continue
            file=("$node_program" "$here/cluster/feed.mjs")
            ;;
        esac
        "${file[@]}" "$name" "$group" "$tmp/stop-feeding" "$tmp/fed-$name" \
            >"$tmp/feed-$name.out" 2>"$tmp/feed-$name.log" &
        feeder_names+=("$name")
        feeder_pids+=("$!")
        pids+=("$!")
    done
}

fed() { # NAME
    grep -c . "$tmp/fed-$1" 2>/dev/null || :
}
# feeders_go_on: each has queued 20 more
feeders_go_on() {
    local name before
    for name in "${feeder_names[@]}"; do
        before=$(fed "$name")
        until_true 60 "$name goes on" has_fed "$name" $((${before:-0} + 20))
    done
}
has_fed() {
    local n
    n=$(fed "$1")
    [ "${n:-0}" -ge "$2" ]
}

# Ends them, and looks for all that was acknowledged.
feeders_end() { # GROUP
    local i name
    touch "$tmp/stop-feeding"
    for i in "${!feeder_names[@]}"; do
        name=${feeder_names[i]}
        wait "${feeder_pids[i]}" || fail "$name: $(tail -n 20 "$tmp/feed-$name.log")"
        forget "${feeder_pids[i]}"
        cat "$tmp/feed-$name.out"
        equal "$name saw no error" "" "$(grep "^$name: " "$tmp/feed-$name.log")"
    done
    "$STINT" list --group "$1" --limit 0 --json |
        grep -oE '"id": *"[^"]*"' | sed -E 's/.*"([^"]*)"$/\1/' |
        sort >"$tmp/there"
    for name in "${feeder_names[@]}"; do
        equal "$name: nothing is lost of $(fed "$name")" 0 \
            "$(sort "$tmp/fed-$name" | comm -23 - "$tmp/there" | wc -l)"
    done
}
