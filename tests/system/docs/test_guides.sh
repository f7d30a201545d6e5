#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs what the pages in docs/guides show. Each begins with an empty folder and no
# Redis. Name pages to run only those.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
doc_start guides
doc_clients
guides=$doc
doc_pause=0 # the pages wait for their workers

# archive.md needs DuckDB, and is the test system/test_archive_guide.
[ $# -gt 0 ] || set -- $(cd "$guides" && grep -l '^```console' --exclude archive.md -- *.md)
for page in "$@"; do
    doc=$guides/$page
    mkdir "$tmp/$page"
    cd "$tmp/$page" || fail "no directory"
    no_embedded
    before=$commands
    doc_run
    equal "every command of $page has run" "$(grep -c '^\$ ' "$doc")" \
        $((commands - before + ${#pids[@]}))
    doc_stop
    fsck_clean
done
passed
