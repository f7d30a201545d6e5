#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tests/guard: what a test has started ends when the test is killed.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/test" <<'END'
cd "$TMPDIR"
redis-server --port 0 --unixsocket s --daemonize yes --pidfile p >/dev/null
setsid sleep 600 &
until [ -s p ]; do sleep 0.05; done
echo "$TMPDIR $(cat p) $!" >"$0.started"
wait
END
"$here/../guard" bash "$tmp/test" &
guard=$!
pids+=("$guard")
until_true 10 "a test runs" test -s "$tmp/test.started"
read -r dir server sleeper <"$tmp/test.started"
equal "with a server" "$dir" "$(readlink "/proc/$server/cwd")"
kill_hard "$guard"
until_true 10 "its server ends when it is killed" gone "$server"
until_true 10 "and all else" gone "$sleeper"
is_removed() {
    [ ! -e "$dir" ]
}
until_true 10 "its files are removed" is_removed

exits "the status is the test's" 7 "$here/../guard" sh -c 'exit 7'
passed
