#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Every route and command that only looks works while Redis refuses writes: its
# memory is full, it lacks replicas, or its disk is full.
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1
trap '' XFSZ # a limit on the size of files stands for a full disk

redis_up
redis_wait
write_worker
exits "parts" 0 "$STINT" group main --parts 2 --events 100
exits "a task" 0 "$STINT" queue-task noop --id t --batch b
exits "it runs" 0 "$STINT" worker --config worker.json --drain
exits "another" 0 "$STINT" queue-task noop --id waits
for part in main main~1; do
    R HSET "{stint:$part}:limits" chat 'running=1 session=1000'
done
echo "ann:$(openssl passwd -6 horse):admin" >users
chmod 600 users
broker b --users-file users

post() { # PATH BODY: prints the status
    curl -s -o answer -w '%{http_code}' -b jar -c jar "$url$1" -d "$2" \
        -H 'Content-Type: application/json' -H "Stint-CSRF: ${csrf:-}"
}
login() {
    equal "login" 200 "$(post /login '{"user":"ann","password":"horse"}')"
    csrf=$(json_field csrf <answer)
}
# /readyz reports the fault, and a stream has no end.
mapfile -t routes < <(sed -n 's/.*{"GET", "\([^"]*\)".*/\1/p' "$here/../../broker/server/routes.c" |
    sed "/readyz/d; /stream/d; s/{group}/main/; s/{id}/t/; s/{batch}/b/
         s/next/&?expression=@daily/; s/id-for/&?id=a\&key=b/; s|session$|&?limit=chat/1|
         s|^|-o/dev/null\n$url|")
[ ${#routes[@]} -gt 50 ] || fail "the routes were not found"

look() { # WHAT [STATUS]: of a dry run
    local command
    equal "$1: routes that fail" "" "$(curl -s -m 120 -b jar \
        -w '%{http_code} %{url_effective}\n' "${routes[@]}" | grep -v ^200)"
    for command in 'task-status t --runs --group main' 'list --group main' errors \
        'wait t' 'why waits' 'graph t' batch 'batch b' workers 'stats --functions' \
        groups 'group main' limits 'session chat/1' events 'top --once --interval 0.1' fsck \
        'fsck --quarantine' 'library status'; do
        # shellcheck disable=SC2086
        exits "$1: $command" 0 "$STINT" $command
    done
    # A dry run stores its selection, which it may do in a full Redis.
    for command in 'group main --purge' 'requeue-task --matching --status COMPLETED'; do
        # shellcheck disable=SC2086
        exits "$1: $command --dry-run" "${2:-3}" "$STINT" $command --dry-run
    done
    exits "$1: doctor" 1 "$STINT" doctor
    exits "$1: a wait runs out" 1 "$STINT" wait waits --timeout 0.1
}
a_write_gets() { [[ $(R SET x 1) == "$1"* ]]; }

R CONFIG SET maxmemory 1
login
look "memory" 0

R ZINCRBY '{stint}:sessions' -600000 "$(R ZRANGE '{stint}:sessions' 0 0)"
R CONFIG SET min-replicas-to-write 1
R CONFIG SET maxmemory 0
look "replicas, with a session that is due for renewal"
R CONFIG SET min-replicas-to-write 0

prlimit --pid "$redis" --fsize=1:
until_true 20 "the disk is full" a_write_gets MISCONF
login
look "disk, with a new session"
prlimit --pid "$redis" --fsize=unlimited:
until_true 20 "there is room" a_write_gets OK
equal "that session changes nothing" 401 "$(post /api/v1/groups/main/pause {})"
equal "logout" 204 "$(post /logout {})"
login
equal "the next one does" 200 "$(post /api/v1/groups/main/pause {})"
passed
