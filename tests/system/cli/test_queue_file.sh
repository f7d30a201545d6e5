#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# queue-task --file with large lines: what it holds in memory, and how much a
# line, or the tasks of a graph, may have. And files as people save them.
. "$(dirname "$0")/../lib.sh"

letters() { head -c "$1" /dev/zero | tr '\0' x; }

# peak_mb COMMAND...: the most memory it had, to $peak; stdout to $tmp/out
peak_mb() {
    local now
    "$@" >"$tmp/out" 2>"$tmp/errout" &
    local pid=$!
    pids+=("$pid")
    peak=0
    while now=$(sed -n 's/VmHWM:[^0-9]*\([0-9]*\).*/\1/p' \
        "/proc/$pid/status" 2>/dev/null) && [ -n "$now" ]; do
        peak=$((now / 1024))
        sleep 0.02
    done
    ended "$pid" 5
}

# 40 tasks of 1 MB. With a sanitizer freed memory is not used again at once.
letters 1000000 >"$tmp/megabyte"
for i in $(seq 40); do
    printf '{"function":"hello","id":"big%s","args":["' "$i"
    cat "$tmp/megabyte"
    printf '"]}\n'
done >"$tmp/big"
peak_mb "$STINT" queue-task --file "$tmp/big"
equal "40 MB of tasks" "0 40 big40" \
    "$ended_status $(wc -l <"$tmp/out") $(tail -n 1 "$tmp/out")"
if grep -q __asan_init "$STINT" || grep -q __tsan_init "$STINT"; then
    echo "memory is not measured with a sanitizer"
else
    [ "$peak" -gt 0 ] && [ "$peak" -lt 30 ] || fail "they took $peak MB"
    ok "they take less than 30 MB"
fi

# A line without an end, in a pipe and in a file.
endless() {
    printf '{"function":"hello","id":"c1"}\n\n{"function":"hello","args":["'
    yes x | tr -d '\n'
}
endless | timeout 120 "$STINT" queue-task --file - >"$tmp/out" 2>"$tmp/errout"
equal "a line without an end is refused" 2 "${PIPESTATUS[1]}"
contains "line and limit are named" "stdin:3: longer than 8388608 bytes" \
    "$(cat "$tmp/errout")"
contains "and what that means" "nothing was queued" "$(cat "$tmp/errout")"
endless | head -c 9000000 >"$tmp/long"
exits "in a file" 2 "$STINT" queue-task --file "$tmp/long"
contains "the same" "long:3: longer than 8388608 bytes" "$errout"
exits "nothing was queued" 1 "$STINT" task-status c1

# If stint failed to refuse these, it would fill the disk.
with_small_files=(prlimit --fsize=67108864)
exits "a file of NUL bytes without an end" 2 \
    "${with_small_files[@]}" "$STINT" queue-task --file /dev/zero
contains "is refused, too" "longer than 8388608 bytes" "$errout"
yes '' | "${with_small_files[@]}" timeout 120 "$STINT" queue-task --file - \
    2>"$tmp/errout"
equal "and so are blank lines" 2 "${PIPESTATUS[1]}"

# A line may be longer than its task: each letter as six.
{
    printf '{"function":"hello","id":"escaped","args":["'
    yes '\u0078' | head -n 1000000 | tr -d '\n'
    printf '"]}\n'
} >"$tmp/escaped"
exits "6 MB that are 1 MB" 0 "$STINT" queue-task --file "$tmp/escaped"

# The last line needs no line feed; a file may come by a pipe that has a name.
printf '{"function":"hello","id":"d1"}\r\n \t\n{"function":"hello","id":"d2"}' \
    >"$tmp/few"
mkfifo "$tmp/fifo"
cat "$tmp/few" >"$tmp/fifo" &
exits "a named pipe" 0 "$STINT" queue-task --file "$tmp/fifo"
equal "both" "d1 d2" "$(xargs <"$tmp/out")"

# As people save it: over several lines, as an array, as a table; with a
# byte-order mark and CRLF. test_entries has the details.
printf '\xef\xbb\xbf{\r\n  "function": "hello",\r\n  "id": "e1"\r\n}\r\n' \
    >"$tmp/pretty.json"
exits "an object over several lines" 0 "$STINT" queue-task \
    --file "$tmp/pretty.json"
equal "it is queued" e1 "$out"
printf '[\n {"function": "hello", "id": "e2"},\n {"function": "hello",\n' \
    >"$tmp/array.json"
printf '  "id": "e3"}\n]\n' >>"$tmp/array.json"
"$STINT" queue-task --file - <"$tmp/array.json" >"$tmp/out"
equal "an array, by a pipe" "e2 e3" "$(xargs <"$tmp/out")"
printf '\xef\xbb\xbffunction;id;args.0;priority\r\nhello;e4;"a;b";5\r\n' \
    >"$tmp/tasks.csv"
exits "a table" 0 "$STINT" queue-task --file "$tmp/tasks.csv"
contains "its cells are the task's" '"a;b"' "$("$STINT" task-status e4 --json)"
exits "a timeout of 60" 0 "$STINT" queue-task hello --id e60 --timeout 60
contains "is kept" '"timeout":60,' "$("$STINT" task-status e60 --json | tr -d ' \n')"
"$STINT" delete-task e60 >/dev/null
printf 'function,timeout\nhello,5\n\nhello,"1,5"\nhello,0\n' >"$tmp/bad.csv"
exits "a table with mistakes" 2 "$STINT" queue-task --file "$tmp/bad.csv"
contains "line and column are named" "bad.csv:4: timeout: has a comma" "$errout"
contains "each of them" "bad.csv:5: timeout: must be" "$errout"
printf '{\n "function": "hello",\n "id": "e5",,\n}\n' >"$tmp/bad.json"
exits "an object with a mistake" 2 "$STINT" queue-task --file "$tmp/bad.json"
contains "the line of the mistake" "bad.json:3: task: is not JSON" "$errout"
{
    echo 'function,args.0,unique,start_time'
    printf 'hello,%s,+1h\n' a,1 b,1 c,TRUE c,true d,true
} >"$tmp/unique.csv"
exits "a table with unique tasks" 0 "$STINT" queue-task --file "$tmp/unique.csv"
equal "of five there are three" "5 3" \
    "$(wc -l <<<"$out") $(sort -u <<<"$out" | wc -l)"

"$STINT" stop-task e1 >/dev/null
printf '\xef\xbb\xbfe1 \r\n' | "$STINT" wait - >"$tmp/out" 2>"$tmp/errout"
equal "ids as people save them" 1 "${PIPESTATUS[1]}"
contains "are found" "1 of 1 tasks are not COMPLETED" "$(cat "$tmp/errout")"
passed
