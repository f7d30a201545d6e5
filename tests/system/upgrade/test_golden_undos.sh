#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Undos, patches, large values and tasks for the archive that a release has left
# (tests/golden/undos): today's workers run each owed undo once, with its step's value.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"
. "$here/../pins/go"

has_noted() { # ID NOTES
    [ "$(noted "$1")" = "$2" ]
}

ends() { # ID STATUS NOTES: what today's runs have done
    until_true 30 "$1 has done '$3'" has_noted "$1" "$3"
    until_true 30 "and is $2" has_status "$2" "$1"
    equal "and has done no more" "$3" "$(noted "$1")"
}

returns() { # ID RESULT
    ends "$1" COMPLETED ""
    equal "its result" "$2" "$("$STINT" task-result "$1")"
}

both="hotel:hotel then charge:charge then"
for dir in "$golden"/undos/*; do
    golden_open "$dir"

    equal "a large result is whole" 263000 "$("$STINT" task-result py-result | tr -dc t | wc -c)"
    exits "the archiver" 0 "$STINT" archive "$tmp/archive-${dir##*/}" --once
    contains "writes what waits for it" "archived 2 tasks" "$out"

    start_reaper
    for language in py js go; do
        s stop-task $language-owed $language-bug
        s requeue-task $language-stuck
        for kind in approved patched; do s signal $language-$kind --name approval --data '"yes"'; done
    done
    for language in py js; do
        s stop-task $language-loop $language-some $language-blob
        s signal $language-large --name approval
    done
    serve_sagas
    for language in py js go; do
        ends $language-owed STOPPED "$both"
        ends $language-bug STOPPED "$both"
        ends $language-undoing STOPPED "charge:charge then"
        ends $language-stuck STOPPED "charge:charge then"
        ends $language-undone STOPPED ""
        returns $language-approved '["charge then","hotel then","yes"]'
        returns $language-patched '["pay2 then","yes"]'
    done
    for language in py js; do
        ends $language-loop STOPPED "c:c then b:b then a:a then"
        # 0.5.0 has paired the second undo with the second step.
        [ "${dir##*/}" != 0.5.0 ] || ends $language-some STOPPED "c:b then a:a then"
        ends $language-blob STOPPED file:263000
        returns $language-large '["t",263000]'
    done
    for pid in "${workers[@]}" "$reaper_pid"; do kill_hard "$pid"; done
    workers=()
    fsck_clean
done
passed
