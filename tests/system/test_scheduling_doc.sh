#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs what docs/scheduling.md shows.
. "$(dirname "$0")/lib.sh"
. "$(dirname "$0")/doc_lib.sh"
doc_start scheduling.md
# The worker stands still between the two calls of the debounce.
stint() {
    [[ $* != *'["old"]' ]] || kill -STOP "$doc_worker"
    command stint "$@" || return
    [[ $* != *'["new"]' ]] || kill -CONT "$doc_worker"
}
doc_run
[ "$commands" -gt 40 ] || fail "only $commands examples were found"
fsck_clean
kill "$doc_worker"
wait "$doc_worker"
passed
