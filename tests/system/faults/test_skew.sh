#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker does not take the delay of a slow link for a difference of the clocks, and
# still tells a real one.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
: "${CLOCK_SHIM:?CLOCK_SHIM is the path of the library with the wrong clock}"

start_redis "$tmp/s"
export STINT_URL=unix://$tmp/s
echo '{"tasks": {"f": {"exec": ["true"]}}}' >"$tmp/worker.json"
exits "the library is loaded" 0 "$STINT" stats
python3 "$here/faults/thin_link.py" "$tmp/thin" "$tmp/s" 1e9 0.4 &
pids+=("$!")
until_true 10 "the link is up" test -S "$tmp/thin"

has_told() { # NAME: its skew goes to $skew
    skew=$(test_redis HVALS '{stint}:workers' | grep -oP "\"name\":\"$1\".*\"skew_ms\":\K-?\d+")
}
STINT_URL=unix://$tmp/thin worker far --heartbeat 1
until_true 30 "a worker behind the link has compared the clocks" has_told far
((skew > -200 && skew < 200)) || fail "its clock is off by $skew ms"

for seconds in 60 -60; do
    head -c 4096 /dev/zero >"$tmp/clock$seconds"
    printf '%020d' "$seconds" 1<>"$tmp/clock$seconds"
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 LD_PRELOAD=$CLOCK_SHIM \
        STINT_TEST_CLOCK=$tmp/clock$seconds worker "off$seconds" --heartbeat 1
    until_true 30 "so has one whose clock is $seconds s ahead" has_told "off$seconds"
    ((skew * seconds > 0)) || fail "its clock is off by $skew ms"
done
equal "doctor names these two" 2 "$("$STINT" doctor | grep -c worker_clock)"
passed
