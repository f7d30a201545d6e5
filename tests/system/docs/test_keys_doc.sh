#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# docs/keys.md names all keys and fields of records, and what it shows works.
. "$(dirname "$0")/../lib.sh"
doc=$here/../../docs/keys.md
lua=$here/../../lua

missing() { # names on stdin
    while read -r name; do
        grep -qE "[\`:]${name}[\`:]" "$doc" || echo "$name"
    done
}
names=$(grep -oP "^keys\.\w+ = ':\K[a-z_]+" "$lua/base/keys.lua"
    sed -n '/^fields.KEYS = {/,/^}/p' "$lua/base/fields.lua" | grep -oP "'\K[a-z]+")
[ "$(wc -l <<<"$names")" -gt 80 ] || fail "only these names: $names"
equal "all keys and fields are there" "" "$(missing <<<"$names")"

echo '{"tasks": {"sha256": {"exec": ["sha256sum", "{args.0}"]}}}' >"$tmp/w.json"
"$STINT" worker --config "$tmp/w.json" 2>"$tmp/worker.log" &
pids+=($!)
"$STINT" queue-task sha256 --id done-1 --args '["/etc/hosts"]' >/dev/null
"$STINT" wait done-1 >/dev/null || fail "the first task"

redis-cli() {
    command redis-cli -e -s "$STINT_HOME/redis/redis.sock" "$@"
}
worker=$(redis-cli ZRANGE '{stint:main}:workers' 0 0)
cd "$(dirname "$STINT")/.." || fail "no directory"
lines=0
while read -r line; do
    line=${line//build\/lua/$(dirname "$STINT")/lua}
    line=${line//WORKER/$worker}
    eval "${line//ID/done-1}" >"$tmp/out" 2>&1 </dev/null ||
        fail "$line: $(cat "$tmp/out")"
    lines=$((lines + 1))
done < <(grep -E '^    (redis-cli|SHA=)' "$doc" | grep -v 'CLUSTER')
[ "$lines" -gt 15 ] || fail "only $lines lines were found"
ok "$lines lines of docs/keys.md"
redis-cli FCALL stint_fleet_command 1 '{stint}' 1 0 resume "$worker" >/dev/null
"$STINT" wait job-1 job-3 >/dev/null
equal "tasks that were queued by hand run" "COMPLETED COMPLETED" \
    "$(for id in job-1 job-3; do redis-cli HGET '{stint:main}:state' $id; done |
        cut -d' ' -f1 | paste -sd' ')"
fsck_clean
passed
