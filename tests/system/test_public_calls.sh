#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The public functions say and do what the command line does.
. "$(dirname "$0")/lib.sh"

exits "the library is loaded" 0 "$STINT" stats
url=$("$STINT" embedded url)
cat >"$tmp/worker.json" <<'END'
{"concurrency": 4, "tasks": {
    "echo": {"exec": ["echo", "{args.0}"]}, "fail": {"exec": ["false"]},
    "long": {"exec": ["sleep", "600"]}}}
END
worker w1
cp "$here/../vectors/seal.keys" "$tmp/keys" && chmod 600 "$tmp/keys"
SEAL_KEYS=$tmp/keys python3 -B "$here/public_calls.py" "${url#unix://}" || fail "the calls"
ok "the calls"
fsck_clean
passed
