#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Agents that a release has left paused (tests/golden/agents): each goes on with its own
# stored answers, and calls its model only for the last turn.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"

answer() { # PROMPT
    echo "\"${1}0 then, saw-$1 then, ${1}1 then, yes-$1, ${1}2 now\""
}

ends() { # ID RESULT NOTES
    until_true 60 "$1 ends" says '^status +(COMPLETED|FAILED)' task-status "$1"
    contains "its result" "\"result\":[$2]" "$("$STINT" task-status "$1" --output --json)"
    equal "what has run today" "$3" "$(noted "$1" | xargs -n 1 | sort | xargs)"
}

for dir in "$golden"/agents/*; do
    golden_open "$dir"
    for language in py js; do
        s signal $language-lone --name approval-a --data '"yes-a"'
        for prompt in b a; do
            s signal $language-pair --name approval-$prompt --data "\"yes-$prompt\""
        done
    done
    serve_agents
    for language in py js; do
        ends $language-lone "$(answer a)" a2
        ends $language-pair "$(answer a),$(answer b)" "a2 b2"
    done
    workers_stop
    fsck_clean
done
passed
