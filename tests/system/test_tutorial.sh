#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# test_tutorial.sh python|node: follows docs/tutorial from step 2 on, with the
# clients of this checkout. tests/install tries the commands of step 1.
. "$(dirname "$0")/lib.sh"
. "$here/doc_lib.sh"
language=$1
doc_start "tutorial/$language.md"

# What step 1 installs for the tests of the application.
"$here/../with_lua" "$language" "${PYTHON:-/usr/bin/python3}" -c '' || exit 77
installed=$here/../../build/testing/$language
PYTHONPATH=$installed NODE_PATH=$installed/node_modules
export PYTEST_PLUGINS=stint.pytest_plugin
doc_clients

doc_pause=0 # the page waits for what it starts
doc_run
equal "every command has run" "$(grep -c '^\$ ' "$doc")" $((commands + ${#pids[@]}))

# The command of the service, in the Redis of step 8.
read -ra words < <(sed -n 's|^ExecStart=/srv/shop/.*bin/stint|stint|p' shop-worker.service)
"${words[@]}" >service.log 2>&1 &
pids+=("$!")
exits "the worker of the service runs a task" 0 \
    stint queue-task send_receipt --args '[9, "ada"]' --limit mail/ada --wait
equal "which sends its mail" "To ada: Thank you for order 9." "$(cat outbox/receipt-9)"
fsck_clean
doc_stop
passed
