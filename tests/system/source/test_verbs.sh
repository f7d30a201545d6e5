#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# schema/verbs/ tells the truth about the functions that Stint loads into Redis.
. "$(dirname "$0")/../lib.sh"

exits "the library is loaded" 0 "$STINT" stats
url=$("$STINT" embedded url)
python3 -B "$here/verb_calls.py" "${url#unix://}" || fail "the verbs"
ok "the verbs are as the schema says"
