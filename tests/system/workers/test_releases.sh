#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Releases: workers and runs show theirs, and each error knows in which one it began.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<'END'
{"tasks": {"fine": {"exec": ["true"]}, "fails": {"exec": ["sh", "-c", "echo $0 >&2; exit 1", "{args}"]},
 "release": {"exec": ["sh", "-c", "echo \\\"$STINT_RELEASE\\\" >&3"]}}}
END

# pick EXPRESSION: prints it for each line of JSON, which it calls o.
pick() {
    python3 -c "import json, sys
for o in map(json.loads, sys.stdin): print($1)" | xargs
}

# fails_with ID TEXT
fails_with() {
    "$STINT" queue-task fails --id "$1" --args "[\"$2\"]" >/dev/null
    until_true 10 "$1 has failed" has_status FAILED "$1"
}

retire() {
    kill "$worker_pid"
    ended "$worker_pid" 10
}

exits "a release has no blanks" 2 "$STINT" worker --config "$tmp/worker.json" --release 'v 1'
contains "the message names the characters" "1 to 64 of A-Za-z0-9_.+-" "$errout"
exits "and at most 64 characters" 2 "$STINT" worker --config "$tmp/worker.json" --release "$(printf %065d 1)"
exits "there is no release yet" 0 "$STINT" releases
contains "the command says how to get one" "stint worker --release" "$errout"

worker plain
fails_with oldest ancient
retire
STINT_RELEASE=v1 worker one
fails_with old chronic
kill -HUP "$worker_pid"
until_true 10 "a reload warns that the release stays" grep -q "still count for the old release" "$tmp/one.log"
retire
STINT_RELEASE=ignored worker two --release v2.0+build.7
fails_with again chronic
fails_with again-2 ancient
fails_with new fresh
"$STINT" queue-task fine --id fine >/dev/null
until_true 10 "a plain task completes" has_status COMPLETED fine
"$STINT" requeue-task old >/dev/null
until_true 10 "a task of v1 fails again" has_status FAILED old

equal "the worker shows its release" "two v2.0+build.7" \
    "$("$STINT" workers --json | pick 'o["shown"], o["release"]')"
contains "also in the table" " v2.0+build.7 " "$("$STINT" workers)"
runs() {
    "$STINT" task-status "$1" --runs --json | pick '*(r["release"] for r in o["runs"])'
}
equal "each run shows its release" "v2.0+build.7 v1" "$(runs old)"
equal "also a run without a result" "v2.0+build.7" "$(runs fine)"
equal "a run of a worker without a release has none" None "$(runs oldest)"

retire
long=$(printf %064d 3)
worker "$(printf %0100d 0)" --release "$long"
fails_with chronic-3 chronic
fails_with newest different
equal "the longest name has room for the longest release" "$long" "$(runs newest)"
"$STINT" delete-task chronic-3 >/dev/null
retire
worker back --release v1
fails_with back different
equal "an error began in the release of its first task" "ancient None different $long fresh v2.0+build.7" \
    "$("$STINT" errors --json | grep -v chronic | pick 'o["error"].split()[-1], o["first_release"]' |
        xargs -n 2 | sort | xargs)"
equal "a release that comes back keeps its place" "$long 0 v2.0+build.7 0 v1 1" \
    "$("$STINT" releases --json | pick 'o["release"], o["workers"]')"
exits "stint releases" 0 "$STINT" releases
contains "lists a new error with its release" fresh "$(grep '^v2.0+build.7 .* fails ' <<<"$out")"

# The history of a schedule has only its last 20 runs.
"$STINT" queue-task fails --id often --args '["endless"]' --repeats 0 --period 0.02 --on-failure next >/dev/null
has_failed() { [ "$(field times_failed often)" -ge "$1" ]; }
until_true 30 "a schedule fails" has_failed 1
retire
worker later --release v3
until_true 60 "and goes on failing" has_failed $(($(field times_failed often) + 21))
"$STINT" disable-task often >/dev/null
equal "its error still began in the old release" v1 \
    "$("$STINT" errors --json | grep endless | pick 'o["first_release"]')"
equal "programs get the release of their worker" '"v3"' "$("$STINT" queue-task release --wait)"

socket=$STINT_HOME/redis/redis.sock
for i in $(seq 205); do
    echo "FCALL stint_fleet_heartbeat 1 {stint} 1 0 w.$i+r$i {} 1"
done | redis-cli -s "$socket" >/dev/null
equal "Redis keeps 200 releases" 200 "$(redis-cli -s "$socket" ZCARD '{stint}:releases')"
fsck_clean
passed
