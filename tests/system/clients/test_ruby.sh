#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The Ruby program of docs/guides/redis-cli.md queues a task and reads its output.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
ruby -e 'require "redis"' 2>/dev/null || skip_all "Ruby with the gem redis is missing"
doc_start guides/redis-cli.md
doc_run
equal "its output" "COMPLETED Hello, Bob" "$(timeout 120 ruby greet.rb | paste -sd' ')"
doc_stop
passed
