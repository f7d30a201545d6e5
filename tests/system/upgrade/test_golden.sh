#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The data of every release (tests/golden): fsck finds them in order, and a worker
# of today finishes every task.
# shellcheck disable=SC2317 # functions are called by until_true
. "$(dirname "$0")/../lib.sh"

golden=$here/../golden
export STINT_URL=unix://$tmp/redis.sock
start_redis "$tmp/redis.sock"
r() {
    redis-cli -s "$tmp/redis.sock" "$@" 2>&1
}
# The tasks were made in the past, or a moment ago. Each group is counted at one
# instant: what is tried again leaves no gap between QUEUED and RUNNING.
until_now() {
    "$STINT" stats --json >"$tmp/counts" &&
        ! grep -qE '"(queued|assigned|running)":[1-9]' "$tmp/counts"
}
gold() {
    python3 "$golden/golden.py" "$tmp/redis.sock" "$@" >"$tmp/gold.log" 2>&1 ||
        fail "$* $(tail -n 30 "$tmp/gold.log")"
}
{
    echo '{"concurrency": 4, "tasks": {'
    for name in ok talk slow hold nosuch fast; do
        echo "\"$name\": {\"exec\": [\"true\"]},"
    done
    echo '"bad": {"exec": ["false"]}}}'
} >"$tmp/worker.json"

# After all that a task may end otherwise only by its own doing.
ends_as() { # ID THEN
    case "$1 $2" in
    *" QUEUED" | *" RUNNING" | *" ASSIGNED")
        case "$1" in
        retried | requeued) echo FAILED ;;
        *) echo COMPLETED ;;
        esac ;;
    *) echo "$2" ;;
    esac
}

n_versions=0
for dir in "$golden"/[0-9]*/; do
    dir=${dir%/}
    version=${dir##*/}
    n_versions=$((n_versions + 1))
    r FLUSHALL >/dev/null
    "$STINT" stats >/dev/null || fail "loading the library"
    gold load "$dir"
    fsck_clean
    while read -r id was; do
        [ "$(field status "$id")" = "$was" ] || fail "$version: $id is not $was"
    done <"$dir/states"
    ok "$version: every task is in the state it was in"
    "$STINT" enable-task disabled >/dev/null || fail "enabling"
    start_reaper
    worker "w$version" --group main --group wide --group far --group pre
    until_true 90 "$version: nothing is live any more" until_now
    for id in hold-1 started; do
        until_true 20 "$version: what ran runs again" has_status COMPLETED "$id"
    done
    while read -r id was; do
        now=$(field status "$id")
        [ "$now" = "$(ends_as "$id" "$was")" ] ||
            fail "$version: $id was $was, and is $now"
    done <"$dir/states"
    ok "$version: every task has ended as it should"
    contains "$version: payloads are as they were" '{"ü":[1000.0,"\u0001",null]}' \
        "$("$STINT" task-status completed --json)"
    kill -TERM "$worker_pid"
    ended "$worker_pid" 20
    kill_hard "$reaper_pid"
    fsck_clean
done
[ "$n_versions" -ge 1 ] || fail "no golden data"

# ---- Features -----------------------------------------------------------------

# shellcheck source=tests/golden/features.sh
. "$golden/features.sh"
write_feature_worker
touch "$tmp/up"
s() {
    "$STINT" "$@" >/dev/null || fail "$*"
}
noted() { # PATTERN: the words of the runs that match it, in their order
    grep -E "^($1)\$" "$tmp/noted" | xargs
}
again() { # GROUP FUNCTION ID [options]: as make_features has queued it
    "$STINT" queue-task "$2" --group-name "$1" --args "[\"$3\"]" \
        --result-ttl 300000000 "${@:4}"
}

n_versions=0
for dir in "$golden"/features/*/; do
    dir=${dir%/}
    version="features of ${dir##*/}"
    n_versions=$((n_versions + 1))
    unset STINT_KEY_FILE
    : >"$tmp/noted"
    gold load "$dir"
    fsck_clean
    while read -r id was; do
        [ "$(field status "$id")" = "$was" ] || fail "$version: $id is not $was"
    done <"$dir/states"
    contains "$version: the breaker is open" "need open" \
        "$("$STINT" group breaker | tr -s ' ')"
    equal "unique keys are held" "unique-waits unique-done unique-made" "$({
        again unique note other --unique waits
        again unique note other --unique lasts
        again unique note unique-made --unique
    } 2>/dev/null | xargs)"
    equal "a declaration is the same" "declared-done unchanged" \
        "$(again declared note declared-done --id declared-done --replace)"

    install -m 600 "$dir/keys" "$tmp/keys"
    export STINT_KEY_FILE=$tmp/keys
    equal "an encrypted unique key is held" sealed-unique \
        "$(again sealed note sealed-unique --unique 2>/dev/null)"
    equal "an encrypted declaration is the same under the next key" \
        "sealed-declared unchanged" \
        "$(again sealed note sealed-declared --id sealed-declared --replace)"
    s enable-task limited-disabled unique-waits unique-made signalled sealed-unique \
        sealed-heir sealed-rotated sealed-signalled
    s signal awaits --data 42
    s signal sealed-awaits --data 44
    s batch open --close
    equal "a series changes" "declared-series changed" "$(
        again declared note declared-series --id declared-series --replace)"
    s enable-task declared-series

    start_reaper
    worker features
    until_true 90 "$version: nothing is live any more" until_now
    equal "every task is completed" "$(wc -l <"$dir/states")" "$(count_status COMPLETED)"
    equal "the order behind a kept slot" "kept-0 kept-1 kept-2 kept-3" "$(noted 'kept-.')"
    equal "the order behind a lost run" "slot-0 slot-1 slot-2 slot-3" "$(noted 'slot-.')"
    equal "what replaced a lost run runs" unique-next "$(noted 'unique-(runs|next)')"
    equal "a callback comes after the members" after-closed \
        "$(noted 'member-([1-3]|runs)|after-closed' | sed 's/.* //')"
    equal "a changed declaration runs" declared-anew \
        "$(noted 'declared-(runs|anew)' | sed 's/.* //')"
    equal "an encrypted result reaches a child" heir-of-sealed-done "$(noted 'heir.*')"
    for wanted in 'awaits [7,42]' 'signalled [7,43]' 'sealed-awaits [7,44]' \
        'sealed-signalled [7,45]' 'continues 8'; do
        contains "state and signal of ${wanted% *}" "\"result\":${wanted#* }" \
            "$("$STINT" task-status "${wanted% *}" --output --json)"
    done
    equal "no slot is left" "" "$(r KEYS '*:slots:*')"
    kill -TERM "$worker_pid"
    ended "$worker_pid" 20
    kill_hard "$reaper_pid"
    fsck_clean
done
[ "$n_versions" -ge 1 ] || fail "no golden data of features"
passed
