#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# test_tutorial.sh python|node [packages]: follows a page of docs/tutorial.
# With "packages", step 1 installs those of the fixture. Otherwise the clients of
# this checkout stand in for them, which is quicker.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
language=$1
no_embedded
doc_start "tutorial/$language.md"

if [ "${2:-}" = packages ]; then
    . "$here/../pins/env"
    rm bin/stint # the package brings its own
    unset PYTHONPATH NODE_PATH STINT_LIBRARY
    while read -r line; do
        eval "${line//PATH\/TO/$(dirname "$STINT")}" >install.log 2>&1 </dev/null ||
            fail "$line"
        ok "$line"
    done < <(sed -n '/^## 1\./,/^## 2\./s/^    //p' "$doc")
    contains "step 1 has installed the program" "$tmp/" "$(command -v stint)"
else
    installed=$("$here/../fetch" "$language-testing") || exit
    PYTHONPATH=$installed NODE_PATH=$installed/node_modules:$NODE_MODULES
    export PYTEST_PLUGINS=stint_program.pytest_plugin
    doc_clients
fi

doc_pause=0 # the page waits for what it starts
doc_run
equal "every command has run" "$(grep -c '^\$ ' "$doc")" $((commands + ${#pids[@]}))

# The command of the service, in the Redis of step 9.
read -ra words < <(sed -n 's|^ExecStart=/srv/shop/.*bin/stint|stint|p' shop-worker.service)
"${words[@]}" >service.log 2>&1 &
pids+=("$!")
exits "the worker of the service runs a task" 0 \
    stint queue-task send_receipt --args '[9, "ada"]' --limit mail/ada --wait
equal "which sends its mail" "To ada: Thank you for order 9." "$(cat outbox/receipt-9)"
contains "and has brought its schedule" daily_report "$(stint schedules)"
fsck_clean
doc_stop
passed
