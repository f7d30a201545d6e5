#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker that starts before its Redis waits a minute for it.
. "$(dirname "$0")/../lib.sh"
echo '{"tasks": {"ok": {"exec": ["true"]}}}' >"$tmp/worker.json"
notice="waits a minute for Redis"

# early NAME [options]: starts a worker, and returns when it waits
early() {
    worker "$@"
    until_true 10 "$1 says that it waits" grep -qs "$notice" "$tmp/$1.log"
}

# refused WHAT PART [options]: the worker exits without waiting
refused() {
    exits "$1" 3 "$STINT" worker --config "$tmp/worker.json" "${@:3}"
    contains "and says why" "$2" "$errout"
    [[ $errout != *"$notice"* ]] || fail "$1: it has waited"
}

never=unix://$tmp/never.sock
began=$SECONDS
early forsaken --url "$never"
forsaken=$worker_pid

refused "--drain does not wait" "cannot reach Redis" --url "$never" --drain

for how in "" --supervise; do
    early "stopped$how" --url "$never" $how
    kill -TERM "$worker_pid"
    ended "$worker_pid" 30
    equal "SIGTERM ends the wait" 0 "$ended_status"

    socket=$tmp/redis$how/r.sock
    early "patient$how" --url "unix://:secret@$socket" $how
    launch_redis "$socket" --requirepass secret
    until_true 30 "it connects" grep -q "level=info event=connect" "$tmp/patient$how.log"
    exits "and runs tasks" 0 "$STINT" queue-task ok --wait --url "unix://:secret@$socket"
    refused "a wrong password ends it at once" "password" --url "unix://:wrong@$socket" $how
done

# A certificate that the worker does not trust, and one that Redis does not trust.
for name in server stranger; do
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
        -subj "/CN=$name" -addext subjectAltName=IP:127.0.0.1 \
        -keyout "$tmp/$name.key" -out "$tmp/$name.crt" 2>/dev/null || fail "no certificate"
done
reserve_port
start_redis "$tmp/tls/r.sock" --tls-port "$port" --tls-cert-file "$tmp/server.crt" \
    --tls-key-file "$tmp/server.key" --tls-ca-cert-file "$tmp/server.crt"
tls="rediss://127.0.0.1:$port?tls_ca=$tmp"
refused "a bad certificate of Redis" certificate --url "$tls/stranger.crt"
refused "no certificate of the worker" certificate --url "$tls/server.crt"
refused "a bad certificate of the worker" "127.0.0.1:$port" \
    --url "$tls/server.crt&tls_cert=$tmp/stranger.crt&tls_key=$tmp/stranger.key"

ended "$forsaken" 120
equal "without Redis it gives up" 3 "$ended_status"
[ $((SECONDS - began)) -ge 59 ] || fail "it has not waited a minute"
contains "and says why" "stint: cannot reach Redis" "$(cat "$tmp/forsaken.log")"
equal "it has told of its wait once" 1 "$(grep -c "$notice" "$tmp/forsaken.log")"
passed
