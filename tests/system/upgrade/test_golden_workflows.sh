#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Workflows and schedules that a release has left under way (tests/golden/workflows):
# today's workers finish them with the right results, and run no stored step again.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"

# ends ID MIDDLE NOTES: the first two steps keep their values of then, the middle gives
# that JSON, and today's runs do only what NOTES lists.
ends() {
    until_true 30 "$1 ends" says '^status +(COMPLETED|FAILED)' task-status "$1"
    contains "its result" "\"result\":[\"one then\",\"twö then\",$2,\"last now\"]" \
        "$("$STINT" task-status "$1" --output --json)"
    equal "what has run today" "$3" "$(noted "$1")"
}

has_run_again() { # ID TIMES: before
    [ "$(field times_run "$1")" -gt "$2" ]
}

owned() {
    "$STINT" schedules --json | while read -r line; do
        echo "$(json_field owner <<<"$line")/$(json_field id <<<"$line")"
    done | LC_ALL=C sort | xargs
}

for dir in "$golden"/workflows/*; do
    golden_open "$dir"
    install -m 600 "$dir/keys" "$tmp/keys"

    # ---- Schedules, before a worker changes them ----
    owners=$(owned)
    equal "the schedules have their owners" \
        "js/js_report py/py_report shop/disabled shop/hourly shop/stopped" "$owners"
    exits "the replaced set" 0 "$STINT" schedules sync first.jsonl --owner shop --keep-newer
    equal "is ignored" "$owners" "$(owned)"
    exits "the same set" 0 "$STINT" schedules sync second.jsonl --owner shop
    equal "changes nothing" "stopped stopped" "$(grep -v unchanged <<<"$out")"
    contains "nor does Python's" unchanged "$(sync_in_python)"
    contains "nor does that of Node.js" unchanged "$(sync_in_node)"
    equal "what an operator has done stays" "STOPPED true" \
        "$(field status stopped) $(field disabled disabled)"

    # ---- Workflows. One sleep ends by itself, a minute after the data were made ----
    for language in py js; do
        for kind in asleep early retried; do s run-now $language-$kind; done
        for kind in signal caught; do
            s signal $language-$kind --name approval --data '"yes"'
        done
        STINT_KEY_FILE=$tmp/keys s signal $language-sealed --name approval --data '"yes"'
        s requeue-task $language-failed
    done
    s run-now hourly js_report py_report
    serve_workflows -later
    for language in py js; do
        for kind in between asleep rested; do ends $language-$kind null last; done
        ends $language-early '"early"' last
        ends $language-signal '"yes"' last
        STINT_KEY_FILE=$tmp/keys ends $language-sealed '"yes"' last
        ends $language-caught '[true,"yes"]' last
        ends $language-map '["a then","b now"]' "b last"
        ends $language-call '"b now"' "b last"
        for kind in retried failed; do
            ends $language-$kind '"flaky now"' "flaky last"
            contains "its step has kept its key" \
                "$language-$kind-key $(noted $language-$kind-key)"$'\n' "$(<"$dir/noted")"$'\n'
        done
    done
    until_true 30 "a schedule with a period runs" has_run_again hourly 1
    until_true 30 "one of Node.js runs" has_run_again js_report 1
    until_true 30 "one of Python runs" has_run_again py_report 0
    workers_stop

    exits "another set" 0 "$STINT" schedules sync first.jsonl --owner shop
    equal "replaces only its owner's schedules" \
        "js/js_report py/py_report shop/dropped shop/hourly" "$(owned)"
    fsck_clean
done
passed
