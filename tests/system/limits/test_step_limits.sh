#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Limits on the steps of workflows, with real workers, of which one is killed.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
doc_start guides/limits.md
doc_clients
cp "$here"/limits/stepping_tasks.py .
echo '{"concurrency": 6, "tasks": {"noop": {"exec": ["true"]}}}' >worker.json

worker doomed --python stepping_tasks
stint queue-task stuck --id stuck --max-crashes 1 >/dev/null
until_true 60 "a step has a slot" test -e hangs
contains "which counts as running" '"tasks_running":1' "$(stint limit llm --json)"
fsck_clean
kill -9 "$worker_pid"

worker w1 --python stepping_tasks
for function in agent agent agent agent agent agent crawler crawler crawler; do
    stint queue-task $function
done >ids
timeout 100 stint wait - <ids || fail "the workflows do not complete"
equal "each step has run once" "12 api 18 llm" "$(cut -d' ' -f1 notes | sort | uniq -c | xargs)"
most=$(awk '$1 == "llm" {print $2, 1; print $3, -1}' notes | sort -n -k 1,1 -k 2,2 |
    awk '{n += $2} n > most {most = n} END {print most}')
[ "$most" -le 2 ] || fail "$most steps ran at once"
# A loaded process may be slow to begin a step, so this allows for one period more.
equal "the rate holds" "" "$(awk '$1 == "api" {print $2}' notes | sort -n |
    awk '{at[NR] = $1} NR > 10 && $1 - at[NR - 10] < 1 {print}')"
is_free() { [ "$(test_redis EXISTS '{stint:main}:slots:llm' '{stint:main}:taken:stuck')" = 0 ]; }
until_true 60 "the lost run gives back its slot" is_free
equal "a wrong name in spend is logged once" 1 "$(grep -c 'limit=lm text="spend names' w1.log)"
fsck_clean
passed
