#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Streams that a release has left (tests/golden/streams): a follower gets their old
# values, and today's runs add to them.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"

follows() { # ID VALUES
    exits "following $1" 0 "$STINT" follow "$1"
    equal "gives each value once" "$2" "$(xargs <<<"$out")"
}

for dir in "$golden"/streams/*; do
    install -m 600 "$dir/keys" "$tmp/keys"
    export STINT_KEY_FILE=$tmp/keys
    golden_open "$dir"
    start_reaper
    s run-now asleep
    serve py --python answers --threads 4
    follows whole "one then twö then"
    follows asleep "one then twö now"
    until_true 90 "the killed run is repeated" has_status COMPLETED killed
    exits "following it" 0 "$STINT" follow killed --json
    equal "takes back its old value" "one then|restart|one now|twö now" \
        "$(grep -oP '"value": ?"\K[^"]*|restart' <<<"$out" | paste -sd'|')"
    workers_stop
    kill_hard "$reaper_pid"
    fsck_clean
done
passed
