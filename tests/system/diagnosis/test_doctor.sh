#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint doctor: each thing that breaks a promise is a fault that names the cure;
# with the cure it is gone. What may not be seen is said to be unknown.
. "$(dirname "$0")/../lib.sh"

socket=$tmp/doctor.sock
start_redis "$socket" --hash-max-listpack-entries 32
export STINT_URL=unix://$socket
cli() {
    redis-cli -s "$socket" "$@"
}
set_to() {
    [ "$(cli CONFIG SET "$@")" = OK ] || fail "CONFIG SET $*"
}
# finds WHAT STATUS LINE [options]: the finding of that name begins so
finds() {
    local what=$1 status=$2 line=$3
    shift 3
    exits "$what" "$status" "$STINT" doctor "$@"
    grep -qE "^$line" <<<"$out" || fail "$what: no line '$line' in: $out"
}

finds "no append-only file" 1 'fault +persistence +no append-only file'
contains "the cure" 'CONFIG SET appendonly yes' "$out"
set_to appendonly yes
finds "level 1" 0 'ok +persistence .*everysec: level 1'
finds "level 2 is asked for" 1 'fault +persistence .*everysec' --durability 2
set_to appendfsync no
finds "nor does no sync give it" 1 'fault +durability +level 2' --durability 2
set_to appendfsync always
finds "level 2" 0 'ok +persistence .*always: level 2' --durability 2
finds "level 3 is asked for" 1 'fault +replicas .*not level 3' --durability 3
set_to min-replicas-to-write 1
finds "no replica" 1 'fault +replicas +0 replicas are there instead of 1'
set_to min-replicas-to-write 0
set_to maxmemory-policy volatile-lru
finds "eviction of keys that expire" 0 'warning +eviction .* is volatile-lru'
contains "endangers no task" "Tasks are safe" "$out"
set_to maxmemory-policy allkeys-lru
finds "eviction of any key" 1 'fault +eviction +maxmemory-policy is allkeys-lru'
equal "is a trouble, and is told once" '[eviction_on]' "$(awk '$2 == "eviction" { print $NF }' <<<"$out")"
set_to maxmemory-policy noeviction
set_to maxmemory 100k
finds "too little memory" 1 'fault +memory .*above maxmemory'
set_to maxmemory 0
set_to timeout 5
finds "idle connections are closed" 0 'warning +settings +timeout is 5'
set_to timeout 0
finds "settings" 0 'ok +settings'
set_to bind '* -::*'
reserve_port
set_to port "$port"
finds "an open door" 1 'fault +access +everybody'
cli ACL SETUSER default '>secret' >/dev/null
exits "a password" 0 "$STINT" doctor --url "unix://:secret@$socket"
contains "is a closed door" "user default needs a password" "$out"
cli -a secret --no-auth-warning ACL SETUSER default nopass >/dev/null
set_to port 0

# With port 0 there may be one for TLS.
if command -v openssl >/dev/null &&
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
        -nodes -keyout "$tmp/key.pem" \
        -out "$tmp/cert.pem" -days 2 -subj /CN=redis 2>/dev/null &&
    cli CONFIG SET tls-cert-file "$tmp/cert.pem" tls-key-file "$tmp/key.pem" \
        tls-ca-cert-file "$tmp/cert.pem" tls-auth-clients no \
        tls-port "$port" | grep -q OK; then
    finds "an open door for TLS" 1 'fault +access +everybody'
    set_to tls-auth-clients yes
    finds "which asks for certificates" 0 'ok +access .*certificate'
    set_to tls-port 0
else
    skip "openssl is missing, or Redis has no TLS"
fi
finds "no port at all" 0 'ok +access .*this host only'

finds "nobody works" 0 'warning +workers +no worker takes tasks'
"$STINT" queue-task nap --group-name lonely >/dev/null
finds "a group without workers" 0 ' +affects: group lonely has 1 task due'
"$STINT" queue-task nap --group-name lonelier --id second >/dev/null
finds "two of them" 0 ' +affects: group lonelier .* no worker \[group_unserved\]'
contains "each is listed" "group lonely has" "$out"
exits "the second goes" 0 "$STINT" delete-task second
echo '{"tasks": {"other": {"exec": ["true"]}}}' >"$tmp/worker.json"
worker w1 --group lonely
sees_worker() {
    "$STINT" doctor | grep -qE '^ok +workers +1 worker takes tasks'
}
until_true 10 "the worker is seen" sees_worker
w1=$worker_pid
unknown_seen() {
    "$STINT" doctor | grep -qE 'group lonely has 1 task of a function'
}
until_true 10 "a function nobody knows" unknown_seen

"$STINT" queue-task nap --group-name asleep >/dev/null
exits "a group is paused" 0 "$STINT" group asleep --pause
worker w2 --group asleep
served() {
    ! "$STINT" doctor | grep -q 'and no worker'
}
until_true 10 "it has a worker" served
finds "a paused group" 0 'warning +groups +group asleep is paused, with 1 task due'
exits "it is resumed" 0 "$STINT" group asleep --resume
lose_worker "$worker_pid"
death_seen() {
    "$STINT" doctor | grep -qE '^warning +workers +.*w2.* has died'
}
until_true 20 "a dead worker" death_seen

cli ACL SETUSER u on '>x' '~*' '&*' +@all -config -info -acl >/dev/null
exits "one who may not look" 0 "$STINT" doctor --url "unix://u:x@$socket"
contains "hears what he may not see" 'unknown  persistence' "$out"
finds "what is not known does not count" 1 'fault +durability' --durability 1 \
    --url "unix://u:x@$socket"

# Without CONFIG, as a hosted Redis.
cli ACL SETUSER u +info >/dev/null
hosted=unix://u:x@$socket
stating() {
    STINT_URL="$hosted?server_durability=$1" "${@:2}"
}
finds "INFO tells of the file" 0 'unknown +persistence .*level 1 is assumed' \
    --url "$hosted" --durability 1
finds "but not of its syncs" 1 'fault +durability' --url "$hosted" --durability 2
exits "nor does queueing guess" 2 \
    "$STINT" queue-task nap --url "$hosted" --durability 2
contains "but says what to do" server_durability "$errout"
stating 2 finds "a stated level" 0 'ok +persistence +level 2, as' --durability 2
stating 2 exits "holds for queueing" 0 "$STINT" queue-task nap --durability 2
stating 2 exits "but no higher one" 2 "$STINT" queue-task nap --durability 3
stating 3 finds "level 3 needs a replica" 1 'fault +replicas .*no replica'
set_to appendonly no
finds "it keeps nothing" 1 'fault +persistence +no append-only' --url "$hosted"
stating 3 finds "whatever is stated" 1 'fault +durability' --durability 3
stating 2 exits "also for queueing" 2 "$STINT" queue-task nap --durability 2
stating 0 finds "the operator accepts that" 0 'warning +persistence'
set_to appendonly yes

exits "JSON" 0 "$STINT" doctor --json
[ "$(json_field durability <<<"$out")" = 2 ] || fail "durability in $out"
[ "$(json_field faults <<<"$out")" = 0 ] || fail "faults in $out"
exits "nonsense" 2 "$STINT" doctor --durability 4
exits "a word too many" 2 "$STINT" doctor now

kill_hard "$w1"
kill_hard "$redis" # It would refuse SIGTERM while it writes its first append-only file.
exits "Redis is away" 3 "$STINT" doctor
passed
