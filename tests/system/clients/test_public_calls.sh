#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The public functions say and do what the command line does.
. "$(dirname "$0")/../lib.sh"

exits "the library is loaded" 0 "$STINT" stats
url=$("$STINT" embedded url)
cat >"$tmp/worker.json" <<'END'
{"concurrency": 4, "tasks": {
    "echo": {"exec": ["echo", "{args.0}"]}, "fail": {"exec": ["false"]},
    "objects": {"exec": ["sh", "-c", "cat objects.json >&3"]},
    "both": {"exec": ["sh", "-c", "cat objects.json >&3; printf 'a,\"output\":\"'"]},
    "long": {"exec": ["sleep", "600"]}}}
END
python3 -c 'import json; print(json.dumps([{"output": ""}] * 7000))' >"$tmp/objects.json"
sed -i "s|objects.json|$tmp/&|" "$tmp/worker.json"
worker w1
cp "$here/../vectors/seal.keys" "$tmp/keys" && chmod 600 "$tmp/keys"
SEAL_KEYS=$tmp/keys python3 -B "$here/public_calls.py" "${url#unix://}" || fail "the calls"
ok "the calls"
fsck_clean
passed
