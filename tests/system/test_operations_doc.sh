#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs what docs/operations.md and docs/acl.md show to whoever sets up a host:
# in a folder in place of /, with programs of the system that only do what is
# wanted of them. As root, Redis is another user, who has to be let in.
. "$(dirname "$0")/lib.sh"
. "$here/doc_lib.sh"
root=$(cd "$here/../.." && pwd)
sys=$tmp/sys
as_redis=()
if [ "$(id -u)" -eq 0 ] && command -v setpriv >/dev/null; then
    as_redis=(setpriv --reuid nobody --regid nogroup --clear-groups)
    chmod 0711 "$tmp"
fi

# ---- The system ---------------------------------------------------------------

chown() {
    [ ${#as_redis[@]} -eq 0 ] ||
        command chown "${@/#redis:/nobody:nogroup}"
}
usermod() {
    [ "$*" = "-aG redis stint" ]
}
install() { # -m MODE -g stint FILES; the group is not here
    [ "$3 $4" = "-g stint" ] && command install -m "$2" "${@:5}"
}
cmake() { # a build folder, and packages in it
    case $1 in
    -S) mkdir "$4" ;;
    --build) [ -d "$2" ] && mkdir "$2/packages" && touch "$2/packages/a.deb" ;;
    esac
}
apt() {
    [ -e "$3" ]
}
redis-server() { # to be ended with the test
    command redis-server "$@" --daemonize no >>"$tmp/redis.log" 2>&1 &
    pids+=($!)
}

redis=
redis_is_up() {
    redis-cli -s "$sys/run/redis/redis.sock" PING 2>&1 | grep -q 'PONG\|NOAUTH'
}
redis_service() { # start, stop or restart
    if [ -n "$redis" ]; then
        kill "$redis"
        ended "$redis" 10
        redis=
    fi
    [ "$1" != stop ] || return 0
    to_sys <"$sys/etc/redis/redis.conf" >"$tmp/redis.conf"
    chmod 0644 "$tmp/redis.conf"
    "${as_redis[@]}" redis-server "$tmp/redis.conf" --daemonize no \
        >>"$tmp/redis.log" 2>&1 </dev/null &
    redis=$!
    pids+=("$redis")
    until_true 20 "Redis starts" redis_is_up
}
# unit_start UNIT: as its file says, until it is ready
unit_start() {
    local file=$root/deploy/systemd/${1%@*} name=${1#*@} line variables
    [ "$name" = "$1" ] || file=$file@
    # shellcheck disable=SC2016
    line=$(sed -n 's/^ExecStart=//p' "$file.service" | to_sys |
        sed "s|^/usr/bin/stint|$STINT|; s/%i/$name/g; s/%H/host/
             s/\$STINT_BROKER_OPTIONS/--listen 127.0.0.1:0/")
    variables=$(sed -n 's/^Environment=//p' "$file.service")
    # shellcheck disable=SC2046,SC2086
    env $variables $(cat "$(sed -n 's/^EnvironmentFile=-//p' "$file.service" |
        to_sys | sed "s/%i/$name/")") $line \
        >"$tmp/$1.out" 2>"$tmp/$1.log" </dev/null &
    pids+=($!)
    until_true 20 "$1 is ready" grep -q 'event=connect\|event=listen' \
        "$tmp/$1.log"
    broker_url=$(cat "$tmp/$1.out")
}
systemctl() {
    case "$*" in
    *' redis-server') redis_service "$1" ;;
    'enable --now '*) unit_start "$3" ;;
    'is-active stint-broker') curl -fsS "$broker_url/healthz" ;;
    *) return 1 ;;
    esac
}

# ---- The pages ----------------------------------------------------------------

to_sys() { # the folders of the system are in ours
    sed -E "s#(^|[^A-Za-z.])/(etc|run|var)/#\1$sys/\2/#g"
}
# run COMMAND OUTPUT: it succeeds. An output that the page shows is compared.
run() {
    [ -n "$1" ] || return 0
    eval "$1" >"$tmp/out" 2>&1 </dev/null ||
        fail "$doc: $1: $(tail -n 5 "$tmp/out")"
    [ -z "$2" ] || compare "$1" "$2" "$(cat "$tmp/out")"
    commands=$((commands + 1))
}
# page NAME: in a new system
page() {
    local folder
    redis_service stop
    rm -rf "$sys" "${tmp:?}"/{bin,deploy,build}
    mkdir -p "$sys"/etc/{redis,stint} "$sys"/run/redis \
        "$sys"/var/{lib/redis,backups}
    echo 'port 0' >"$sys/etc/redis/redis.conf"
    echo 'dir /var/lib/redis' >>"$sys/etc/redis/redis.conf"
    for folder in etc/redis run/redis var/lib/redis; do
        chown redis: "$sys/$folder"
    done
    doc_start "$1"
    cp -r "$root/deploy" deploy
    printf '#!/bin/sh\ngrep -q "^$1)" %s/deploy/packages\n' "$root" \
        >deploy/packages
    # Before the back-up there is a task.
    # shellcheck disable=SC2016
    sed 's/^   //
         /^\$ .* --rdb /i $ STINT_URL=unix://stint-client:$(password stint-client)@/run/redis/redis.sock stint queue-task later --id kept --start-time +1h' \
        "$doc" | to_sys >"$tmp/$1"
    doc=$tmp/$1
    doc_run
}

page acl.md
[ "$commands" -ge 10 ] || fail "only $commands commands were found"

page operations.md
[ "$commands" -ge 35 ] || fail "only $commands commands were found"
STINT_URL=unix://stint-admin:$(password stint-admin)@$sys/run/redis/redis.sock
export STINT_URL
until_true 20 "the restored Redis has the worker again" \
    sh -c '"$STINT" workers | grep -q "host.main.*ACTIVE"'
equal "and the task" QUEUED "$(field status kept)"
fsck_clean
redis_service stop
unset STINT_URL

# "One task kills its workers": the page's search finds it.
# shellcheck disable=SC2016
echo '{"tasks": {"poison": {"exec": ["sh", "-c", "kill -9 $PPID"]}}}' \
    >"$tmp/worker.json"
id=$("$STINT" queue-task poison --max-crashes 1)
worker w --supervise
until_true 20 "it is FAILED" has_status FAILED "$id"
search=$(grep -o '`stint list --error [^`]*`' "$root/docs/operations.md" |
    tr -d '`')
contains "the search for it" "$id" "$(eval "$search")"
kill "$worker_pid"
ended "$worker_pid" 20

# follow SYMPTOM N [WORD...]: runs the Nth command in that row of the table
follow() {
    local line
    line=$(grep "^| $1 |" "$root/docs/operations.md" | grep -o '`stint [^`]*`' |
        sed -n "$2{s/.stint //; s/.\$//; s/ ID/ $id/; s/ G / main /; s/NAME/v/; p}")
    [ -n "$line" ] || fail "$1: no command $2"
    # shellcheck disable=SC2086
    exits "$1: $line" 0 "$STINT" $line "${@:3}"
}
echo '{"tasks": {"poison": {"exec": ["true"]}}}' >"$tmp/worker.json"
follow "a release was bad" 1
worker v
follow "many tasks fail" 1 --yes
follow "a task does not run" 1
contains "it names the reason" paused "$out"
exits "resume" 0 "$STINT" group main --resume
until_true 20 "it runs" has_status COMPLETED "$id"
follow "the backlog grows" 2
contains "the function" poison "$out"
follow "a worker must leave" 1
ended "$worker_pid" 20
id=$("$STINT" queue-task poison)
follow "too much was queued" 1
equal "a dry run keeps it" QUEUED "$(field status "$id")"
exits "purge" 0 "$STINT" group main --purge --yes
equal "it is gone" 0 "$(count_status QUEUED)"
follow "counts disagree" 1 --repair
follow "counts disagree" 1 --quarantine
follow "Redis did not stop cleanly" 1
passed
