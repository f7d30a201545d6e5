#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# --preload: one process loads the tasks, and its forks run them.
. "$(dirname "$0")/../pool_lib.sh"

serve one --python x --preload --concurrency 8 --grace 0.1
queue_many 8 a alone '["wait", "go"]'
until_true 10 "eight runs go on" noted "run a" 8
equal "in eight processes" 8 "$(awk '/^run/ {print $3}' "$NOTES" | sort -u | wc -l)"
equal "after one load" 1 "$(count_notes load)"
kill -KILL "$(last_note template)"
until_true 10 "a template that dies is replaced" noted template 2
touch go
ends COMPLETED a{1..8}
equal "and costs no run" 8 "$(count_notes run)"

queue deaf alone '["deaf", "never"]' --timeout 0.2
queue spawns alone '["spawn", "plain", "fail"]'
queue says alone '["say", "fork", "go"]'
ends TIMEOUT deaf
gone "$(last_note "run deaf")" || fail "a fork is not killed"
ends FAILED spawns
until_true 2 "nor do its programs stay" gone "$(last_note program)"
ends COMPLETED says
contains "a fork has its own output" "stderr fork" \
    "$("$STINT" task-status says --output)"
equal "forks are replaced without a load" 2 "$(count_notes load)"

old=$(last_note template)
kill -HUP "$worker_pid"
until_true 10 "a reload loads again" logged one "level=info event=reload"
until_true 10 "and ends the old template" gone "$old"

touch broken
kill -KILL "$(last_note template)"
until_true 10 "a template fails to load" logged one "no module named billing"
rm broken
until_true 30 "and is tried again" noted template 4
queue_many 8 b alone '["wait", "never"]'
until_true 30 "the pool grows again" noted "run b" 8
kill_hard "$worker_pid"
while read -r _ _ pid; do
    until_true 10 "a fork dies with the worker" gone "$pid"
done < <(grep "^run b" "$NOTES")

exits "a child that cannot fork" 2 "$STINT" worker --python x --preload \
    --set "child=[\"$(dirname "$NOOP_MODULE")/child_helper\", \"good\"]"
contains "is named" "it cannot fork" "$errout"
passed
