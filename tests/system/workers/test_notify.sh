#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What a worker tells its service manager, over both kinds of sockets; and a
# broker.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<'END'
{"tasks": {"echo": {"exec": ["echo"]}}}
END

# manager ADDRESS FILE: writes what comes to the socket, a line each, and to
# FILE.from which processes sent it
manager() {
    python3 - "$1" "$2" <<'END' &
import socket, struct, sys
address, path = sys.argv[1:]
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
s.bind("\0" + address[1:] if address[0] == "@" else address)
out = open(path, "w", buffering=1)
senders = open(path + ".from", "w", buffering=1)
print("listening", file=out)
while True:
    text, about, _, _ = s.recvmsg(4096, socket.CMSG_SPACE(12))
    if text == b"MARK":
        open(path + ".mark", "w").close()
        continue
    print(struct.unpack("3i", about[0][2])[0], file=senders)
    print(text.decode().replace("\n", " "), file=out)
END
    manager=$!
    pids+=("$manager")
    until_true 10 "the manager listens" test -s "$2"
}
has() {
    grep -qE "$1" "$said"
}
times() {
    [ "$(grep -c "$1" "$said")" -ge "$2" ]
}

# has_read_all ADDRESS: waits until the manager has noted all that was sent.
has_read_all() {
    rm -f "$said.mark"
    python3 -c 'import socket, sys
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"MARK", sys.argv[1].replace("@", "\0"))' "$1"
    until_true 10 "the manager has read all" test -e "$said.mark"
}
# systemd hears the main process only.
from_main() {
    equal "all came from the main process" "$1" "$(sort -u "$said.from")"
}

for how in "$tmp/notify" "@stint-test-$$" "$tmp/notify-2 --supervise"; do
    read -r address option <<<"$how"
    said=$tmp/said
    rm -f "$said"
    manager "$address" "$said"
    NOTIFY_SOCKET=$address WATCHDOG_USEC=400000 "$STINT" worker \
        --config "$tmp/worker.json" --name w ${option:+"$option"} \
        >>"$tmp/w.log" 2>&1 </dev/null &
    w=$!
    pids+=("$w")
    until_true 10 "READY" has '^READY=1$'
    until_true 5 "a status" has '^STATUS=ACTIVE: 0 of [0-9]+ running, 0 runs'
    until_true 5 "WATCHDOG, again and again" times '^WATCHDOG=1$' 5
    kill -HUP "$w"
    until_true 5 "RELOADING" has '^RELOADING=1 MONOTONIC_USEC=[0-9]+$'
    until_true 5 "and READY again" times '^READY=1$' 2
    # Stopped, it does not say that it lives; nor does its supervisor.
    turns=$w
    [ -z "$option" ] || turns=$(pgrep -P "$w")
    kill -STOP "$turns"
    sleep 0.3
    has_read_all "$address"
    n=$(grep -c WATCHDOG "$said")
    sleep 0.6
    equal "a worker that stands still is silent" "$n" \
        "$(grep -c WATCHDOG "$said")"
    kill -CONT "$turns"
    if [ -n "$option" ]; then
        n=$(grep -c '^READY=1$' "$said")
        kill -KILL "$turns"
        until_true 10 "the next worker is ready" times '^READY=1$' $((n + 1))
    fi
    kill "$w"
    ended "$w" 10
    equal "it ends well" 0 "$ended_status"
    until_true 5 "STOPPING" has '^STOPPING=1$'
    equal "READY came before all" "READY=1" \
        "$(grep -vE 'listening|WATCHDOG' "$said" | head -n 1)"
    from_main "$w"
    kill_hard "$manager"
done

# ---- A broker ----------------------------------------------------------------

said=$tmp/said-broker
manager "$tmp/notify-broker" "$said"
echo '0123456789abcdefghij admin' >"$tmp/tokens"
chmod 600 "$tmp/tokens"
NOTIFY_SOCKET=$tmp/notify-broker WATCHDOG_USEC=400000 "$STINT" broker \
    --listen 127.0.0.1:0 --token-file "$tmp/tokens" >"$tmp/b.out" \
    2>>"$tmp/b.log" </dev/null &
b=$!
pids+=("$b")
until_true 10 "a broker: READY" has '^READY=1$'
[ -s "$tmp/b.out" ] || fail "READY before it listens"
until_true 5 "WATCHDOG, again and again" times '^WATCHDOG=1$' 5
for line in '0123456789abcdefghij read' broken; do # taken, and refused
    n=$(grep -c '^READY=1$' "$said")
    echo "$line" >"$tmp/tokens"
    kill -HUP "$b"
    until_true 5 "RELOADING" times '^RELOADING=1 MONOTONIC_USEC=[0-9]*$' "$n"
    until_true 5 "and READY again" times '^READY=1$' $((n + 1))
done
kill -STOP "$b"
sleep 0.3
has_read_all "$tmp/notify-broker"
n=$(grep -c WATCHDOG "$said")
sleep 0.6
equal "one that stands still is silent" "$n" "$(grep -c WATCHDOG "$said")"
kill -CONT "$b"
kill "$b"
ended "$b" 10
equal "it ends well" 0 "$ended_status"
until_true 5 "STOPPING" has '^STOPPING=1$'
equal "all in order" \
    "READY=1 RELOADING=1 READY=1 RELOADING=1 READY=1 STOPPING=1" \
    "$(sed -E '/listening|WATCHDOG/d; s/ MONO.*//' "$said" | paste -sd' ')"
said=$tmp/said-none
manager "$tmp/notify-none" "$said"
NOTIFY_SOCKET=$tmp/notify-none "$STINT" broker --listen nowhere \
    >>"$tmp/b.log" 2>&1 </dev/null
equal "one that cannot listen says nothing" "listening" "$(cat "$said")"

# Of another process: not ours to feed.
said=$tmp/said-other
manager "$tmp/other" "$said"
NOTIFY_SOCKET=$tmp/other WATCHDOG_USEC=400000 WATCHDOG_PID=1 "$STINT" worker \
    --config "$tmp/worker.json" --max-empty-runs 1 --heartbeat 0.6 \
    >>"$tmp/w.log" 2>&1 </dev/null
until_true 5 "READY" has READY
has 'WATCHDOG' && fail "it feeds another's watchdog"
ok "a watchdog of another process is left alone"
NOTIFY_SOCKET=$tmp/nobody "$STINT" worker --config "$tmp/worker.json" \
    --max-empty-runs 1 --heartbeat 0.3 >>"$tmp/w.log" 2>&1 </dev/null ||
    fail "nobody hears, and it fails"
ok "that nobody hears changes nothing"
passed
