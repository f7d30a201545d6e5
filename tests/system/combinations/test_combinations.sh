#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Each option of schema/options.toml, alone and with each other one, means the same through
# every interface and in every setting. README.md explains the test and its variables.
. "$(dirname "$0")/../lib.sh"

export STINT_LIBRARY=${STINT%/*}/lua/library.lua STINT_PYTHON=$PYTHON \
    NODE_PATH PYTHONPYCACHEPREFIX=$tmp/bytecode \
    PYTHONPATH=$here/../../client/python:$here/../../tools/generate:$here/combinations \
    SEED=${SEED:-1} LANES=${LANES:-4}
unset PYTHONDONTWRITEBYTECODE # Many processes import the package.

# Each lane has servers, workers and clients of its own, and takes one task at a time.
lanes=()
for ((lane = 0; lane < LANES; lane++)); do
    start_redis "$tmp/$lane/plain/redis.sock"
    start_redis "$tmp/$lane/encrypted/redis.sock"
    "$STINT_PYTHON" "$here/combinations/lane.py" "$lane" "$tmp/$lane" &
    lanes+=("$!")
    pids+=("$!")
done
for lane in "${lanes[@]}"; do
    wait "$lane" || fail "seed $SEED has found faults"
    forget "$lane"
done
ok "all combinations agree with seed $SEED"
passed
