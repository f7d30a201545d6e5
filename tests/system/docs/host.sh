# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# A host to set up by the manual: a folder in place of /, with programs of the
# system that only do what is wanted of them. As root, Redis is another user, who
# has to be let in. Sourced behind lib.sh.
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
redis_service() { # start, stop or restart
    if [ -n "$redis" ]; then
        kill "$redis"
        ended "$redis" 10
        redis=
    fi
    [ "$1" != stop ] || return 0
    to_sys <"$sys/etc/redis/redis.conf" >"$tmp/redis.conf"
    chmod 0644 "$tmp/redis.conf"
    local redis_command=("${as_redis[@]}" redis-server)
    start_redis "$sys/run/redis/redis.sock" "$tmp/redis.conf"
}
declare -A units # their pids
# unit_start UNIT: as its file says, until it is ready
unit_start() {
    local file=$root/deploy/systemd/${1%@*} name=${1#*@} line variables
    [ "$name" = "$1" ] || file=$file@
    # shellcheck disable=SC2016
    line=$(sed -n 's/^ExecStart=//p' "$file.service" | to_sys |
        sed "s|^/usr/bin/stint|$STINT|; s/%i/$name/g; s/%H/host/
             s/\$STINT_BROKER_OPTIONS/--listen 127.0.0.1:0/")
    variables=$(sed -n 's/^Environment=//p' "$file.service" | to_sys)
    : >"$tmp/$1.log"
    # shellcheck disable=SC2046,SC2086
    env $variables $(cat "$(sed -n 's/^EnvironmentFile=-//p' "$file.service" |
        to_sys | sed "s/%i/$name/")") $line \
        >"$tmp/$1.out" 2>>"$tmp/$1.log" </dev/null &
    units[$1]=$!
    pids+=($!)
    until_true 20 "$1 is ready" grep -q 'event=connect\|event=listen' \
        "$tmp/$1.log"
    [ "$1" = stint-broker ] || return 0
    until_true 20 "it tells its address" test -s "$tmp/$1.out"
    broker_url=$(cat "$tmp/$1.out")
}
systemctl() {
    case "$*" in
    *' redis-server') redis_service "$1" ;;
    'enable --now '*) unit_start "$3" ;;
    'restart '*) kill "${units[$2]}" && ended "${units[$2]}" 40 && unit_start "$2" ;;
    'reload '*)
        MAINPID=${units[$2]} sh -c "$(sed -n 's|^ExecReload=/bin/||p' \
            "$root/deploy/systemd/${2%@*}@.service")"
        ;;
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
# page NAME [HEADING]: in a new system, up to that heading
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
        "$doc" | sed "/^## ${2:-}\$/q" | to_sys >"$tmp/$1"
    doc=$tmp/$1
    doc_run
}
