#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Python, Node.js and Go treat values alike (drive.py), and Stint names the tasks
# of an application that crashes. test_go.sh runs this, once Go's libraries are compiled.
. "$(dirname "$0")/../../lib.sh"
. "$here/doc_lib.sh"

sources=$here/clients/languages
PYTHONPATH=$("$here/../fetch" python-testing) || exit # for pydantic
mkdir -p "$tmp/bin"
doc_clients
cd "$tmp" || fail "no folder"
STINT_URL=$("$STINT" embedded start)
export STINT_URL
cp "$sources"/flows.* .
exits "Go builds" 0 go build -C "$here/../../client/go" -o "$tmp/app" "$sources/main.go"
exits "the children get parts" 0 "$STINT" group children --parts 3
"$STINT" worker --python flows --group main,children --concurrency 2 --grace 0.2 2>python.log &
pids+=($!)
"$STINT" worker --node flows.mjs --processes 1 2>node.log &
pids+=($!)
PATH=${STINT%/*}:$PATH ./app 2>go.log &
go_worker=$!
pids+=("$go_worker")
"$STINT_PYTHON" "$sources/drive.py" || fail "the languages differ"
ok "the languages agree"

"$STINT" queue-task crash --id culprit >/dev/null
wait "$go_worker"
forget "$go_worker"
is_named() { "$STINT" doctor 2>&1 | grep -q 'crash (culprit).*\[application_ended\]'; }
until_true 30 "doctor names the task that ran when a goroutine panicked" is_named
contains "and so does errors" "crash (culprit)" "$("$STINT" errors 2>&1)"
passed
