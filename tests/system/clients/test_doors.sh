#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A call means the same on the command line, over HTTP, in Python and in Node.js.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"

exits "the library is loaded" 0 "$STINT" stats
STINT_URL=$("$STINT" embedded url)
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
export STINT_URL STINT_LIBRARY NODE_PATH
broker b
python() { PYTHONPATH=$here/../../client/python "$PYTHON" -B "$@"; }
python "$here/clients/doors_declared.py" || fail "the doors and the schema"
ok "the doors have the arguments of the schema"
python "$here/clients/doors.py" "$url" || fail "the calls"
ok "the calls"
passed
