#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Rows of an outbox that a release has left sent, unsent and refused
# (tests/golden/outbox): today's worker runs each committed task once.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"

for dir in "$golden"/outbox/*; do
    golden_open "$dir"
    rm -f orders.db
    sql "$(<"$dir/rows.sql")"
    start_reaper
    serve orders --python orders --concurrency 1 --group main,later
    for id in sent-waits sent-lost-waits unsent unsent-sql; do
        until_true 30 "$id has run" says '^status +COMPLETED' task-status $id
    done
    until_true 30 "the relay deletes their rows" rows_are 0 "error is null"
    equal "each has run once, and what was done has not run again" \
        "sent-lost-waits sent-waits unsent unsent-sql" \
        "$(cut -d' ' -f1 "$tmp/noted" | LC_ALL=C sort | xargs)"
    contains "the old result stays" '"result":["sent-done","then"]' \
        "$("$STINT" task-status sent-done --output --json)"
    rows_are 1 "error is not null" || fail "the refused row is gone"
    workers_stop
    kill_hard "$reaper_pid"
    fsck_clean
done
passed
