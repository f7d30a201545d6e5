#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Workflows of Go that a release has left under way (tests/golden/go): today's package
# finishes them, and runs no stored step again. clients/test_go.sh runs this.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"

ends() { # KIND MIDDLE NOTES
    until_true 30 "go-$1 ends" has_status COMPLETED "go-$1"
    contains "its result" "\"result\":[\"one then\",\"twö then\",$2,\"last now\"]" \
        "$("$STINT" task-status "go-$1" --output --json)"
    equal "what has run today" "$3" "$(noted "go-$1")"
}

for dir in "$golden"/go/*; do
    golden_open "$dir"
    start_reaper
    s run-now go-asleep
    s signal go-signal --name approval --data '"yes"'
    s requeue-task go-failed
    serve_go
    ends asleep null last
    ends signal '"yes"' last
    ends failed '"flaky now"' "flaky last"
    ends between null last
    kill_hard "${workers[0]}"
    workers=()
    kill_hard "$reaper_pid"
    fsck_clean
done
passed
