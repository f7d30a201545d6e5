# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# Runs what a page of docs/ shows: files that a comment names are written, lines
# after "$ " are run in one shell, and their output is compared; "…" stands for
# anything. Sourced behind lib.sh.
doc_start() { # PAGE
    doc=$(cd "$here/../../docs" && pwd)/$1
    cd "$tmp" || fail "no directory"
    mkdir -p bin
    ln -s "$STINT" bin/stint
    PATH="$tmp/bin:$PATH"
    commands=0
}

# Lets the pages use the clients of this checkout. $PYTHON has redis-py.
doc_clients() {
    local client=$here/../../client
    mkdir -p "$tmp/site" "$tmp/node_modules"
    cp -r "$client"/python/stint{,_program} "$tmp/site" # a copy, where Python may cache code
    ln -s "$client/node" "$tmp/node_modules/stint"
    STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
    export STINT_LIBRARY STINT_PYTHON=$PYTHON
    export PYTHONPATH=$tmp/site:${PYTHONPATH:-} NODE_PATH
}

# Ends what the page has started in the background, the last one first.
doc_stop() {
    local i pid
    for ((i = ${#pids[@]} - 1; i >= 0; i--)); do
        pid=${pids[i]}
        if jobs -p | grep -qx "$pid"; then
            kill "$pid"
            ended "$pid" 10
        fi
    done
    pids=()
}

compare() { # command, expected, got: line by line
    local -a want got
    mapfile -t want <<<"$2"
    mapfile -t got <<<"$3"
    [ -z "$2" ] && want=()
    [ -z "$3" ] && got=()
    local i bad=0
    [ "${#want[@]}" -eq "${#got[@]}" ] || bad=1
    for i in "${!want[@]}"; do
        local pattern=${want[$i]//\\/\\\\}
        pattern=${pattern//\*/\\*}
        pattern=${pattern//\[/\\[}
        pattern=${pattern//\?/\\?}
        pattern=${pattern//…/*}
        # shellcheck disable=SC2053 # the right side is a pattern
        [[ "${got[$i]:-}" == $pattern ]] || bad=1
    done
    commands=$((commands + 1))
    [ $bad -eq 0 ] && return
    printf 'in %s:\n$ %s\n--- expected\n%s\n--- got\n%s\n' "$doc" "$1" "$2" "$3"
    fail "an example does not do what it shows"
}

has_live_worker() {
    [[ $("$STINT" workers) == *ACTIVE* ]]
}

run() { # command, expected; the pid of what goes on behind is $doc_worker
    [ -n "$1" ] || return 0
    if [[ "$1" == *'&' ]]; then
        eval "$1"
        doc_worker=$!
        pids+=("$doc_worker")
        if [[ $1 == *'>broker.url'* ]]; then
            until_true 10 "the broker listens" test -s broker.url
        else
            sleep "${doc_pause:-0.5}"
        fi
        return
    fi
    # queue-task --file warns of functions that no live worker knows.
    if [[ $1 == *queue-task*--file* ]]; then
        until_true 10 "the worker is live" has_live_worker
    fi
    eval "$1" >out 2>&1 </dev/null
    compare "$1" "$2" "$(cat out)"
}

doc_run() {
    local file='' block='' command='' expected='' line
    while IFS= read -r line; do
        case "$block:$line" in
        ':<!-- file: '*) file=${line#<!-- file: } file=${file% -->} ;;
        ':```console') block=console ;;
        ':```'?*) [ -n "$file" ] && block='file' && install -D -m 644 /dev/null "$file" ;;
        'file:```') block='' file='' ;;
        'console:```')
            run "$command" "$expected"
            block='' command='' expected=''
            ;;
        file:*) printf '%s\n' "$line" >>"$file" ;;
        'console:$ '*)
            run "$command" "$expected"
            command=${line#'$ '} expected=''
            ;;
        console:*) expected+=${expected:+$'\n'}$line ;;
        esac
    done <"$doc"
    ok "$commands examples of docs/${doc##*/}"
}
