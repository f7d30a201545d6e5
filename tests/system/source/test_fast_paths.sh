#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The shortcuts in lua/fast and the edits of lua/task/simple.lua give the same
# replies and leave the same data as decoded records do. fast_paths.py makes the
# calls.
. "$(dirname "$0")/../lib.sh"

start_redis "$tmp/redis.sock"
exits "both paths agree" 0 python3 -B "$here/source/fast_paths.py" "$tmp/redis.sock" \
    "$(dirname "$STINT")/lua/library.lua" "${SEEDS:-12}"
echo "$out"
passed
