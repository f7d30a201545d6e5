#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Celery's messages that a release has left under way (tests/golden/celery): today's
# worker runs each of them once, with the right result.
# It needs Celery: run it by `tests/fetch --with celery-5.7`.
. "$(dirname "$0")/../lib.sh"
python3 -c 'import celery' 2>/dev/null || skip_all "Celery is not installed"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"

for dir in "$golden"/celery/*; do
    golden_open "$dir"
    schedules=$("$STINT" list --scheduled --json | json_field id)
    serve celery --celery shop.app --concurrency 1 --group celery,later
    for id in queued pickled eta-past retried chain-3 chord-body; do
        until_true 30 "$id has run" has_status COMPLETED "$id"
    done
    equal "a message still waits for its eta" "QUEUED 2200-01-01T00:00:00.000Z" \
        "$(field status eta-ahead) $(field next_run_time eta-ahead)"
    s run-now eta-ahead
    until_true 30 "and then runs" has_status COMPLETED eta-ahead
    wanted='done SUCCESS ["then"]
queued SUCCESS ["ü", "named now"]
pickled SUCCESS [1, 2, "now"]
eta-past SUCCESS ["now"]
eta-ahead SUCCESS ["now"]
revoked REVOKED null
retried SUCCESS 1
chain-3 SUCCESS ["then", "now", "now"]
chord-body SUCCESS [["a", "then"], ["b", "now"], "now"]'
    equal "Celery has the results" "$wanted" \
        "$(cut -d' ' -f1 <<<"$wanted" | xargs "$STINT_PYTHON" shop.py result)"
    # The schedule's runs have random ids, and depend on today's date.
    equal "each task that was left has run once" \
        "chain-2 chain-3 chord-2 chord-body eta-ahead eta-past pickled queued retried" \
        "$(sed -En '/^[0-9a-f-]{36} /!s/ ran$//p' "$tmp/noted" | LC_ALL=C sort | xargs)"
    equal "the schedule is still the only one" "$schedules 1" \
        "$("$STINT" list --scheduled --json | json_field id) $("$STINT" schedules --json | wc -l)"
    workers_stop
    fsck_clean
done
passed
