# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2034,SC2154
# What test_pip.sh, test_npm.sh and test_tools.sh check with each installation.
. "$(dirname "$0")/lib.sh"

packages_find

# checkout_make: sets $checkout to a clone of the source, for a test that builds it
checkout_make() {
    builds_share
    checkout=$tmp/checkout
    quietly git clone "$dist/work/checkout" "$checkout"
}
without_tools=(env PKG_CONFIG_LIBDIR=/nonexistent PKG_CONFIG_PATH=)

# What the application may find in PATH: no other stint, and no python.
mkdir "$tmp/path" "$tmp/path-redis" "$tmp/path-stint"
for tool in env sh uname readlink head tail sleep node npm npx; do
    ln -s "$(command -v "$tool")" "$tmp/path"
done
ln -s "$(command -v redis-server)" "$tmp/path-redis"
ln -s "$STINT" "$tmp/path-stint/stint"
no_redis=(env "PATH=$tmp/path")
plainly=(env "PATH=$tmp/path:$tmp/path-redis")
with_system_stint=(env "PATH=$tmp/path:$tmp/path-redis:$tmp/path-stint")

# Leaves an empty embedded Redis that does not run.
redis_reset() {
    no_embedded
    quietly "$STINT" embedded start
    quietly redis-cli -s "$STINT_HOME/redis/redis.sock" FUNCTION FLUSH
    local pid
    pid=$(redis_pid)
    kill "$pid" # After `embedded stop`, no client would start it again.
    until_true 20 "the embedded Redis has ended" gone "$pid"
}

# application_run WHAT own|system: runs "${main[@]}" and "${serve[@]}" on an empty
# Redis. A package with its own program must start that Redis.
application_run() {
    local what=$1 how=("${plainly[@]}") id pid
    redis_reset
    if [ "$2" = system ]; then
        how=("${with_system_stint[@]}")
        quietly "$STINT" embedded start
        quietly redis-cli -s "$STINT_HOME/redis/redis.sock" FUNCTION FLUSH
    fi
    exits "$what: testing() runs" 0 "${no_redis[@]}" "${main[@]}" test
    equal "$what: its result" 3 "$out"
    exits "$what: delay() works before any worker" 0 "${how[@]}" "${main[@]}" queue
    id=$out
    "${how[@]}" "${serve[@]}" >"$tmp/worker.log" 2>&1 </dev/null &
    pid=$!
    pids+=("$pid")
    exits "$what: a worker runs the tasks" 0 "${how[@]}" "${main[@]}" get "$id"
    equal "$what: the result" 3 "$out"
    kill -TERM "$pid"
    ended "$pid" 30
    equal "$what: SIGTERM ends the worker in good order" 0 "$ended_status"
}

# client_alone WHAT COMMAND REASON
client_alone() {
    exits "$1: there is no program" 127 "${plainly[@]}" "$2" --version
    contains "$1: stint says why" "$3" "$errout"
    contains "$1: and what to do" deploy/packages "$errout"
    application_run "$1" system
}

# self_contained WHAT FOLDER: of the program
self_contained() {
    local name path seen=0
    while read -r name _ path _; do
        name=${name%%[-.]*}
        case $name in libc | libm | libstint) continue ;; esac
        [[ $path == "$tmp"/* ]] || fail "$1 needs $path"
        compgen -G "$2/licenses/$name*/copyright" >/dev/null ||
            fail "$1 lacks the licence of $name"
        seen=$((seen + 1))
    done < <(ldd "$2/bin/stint" | grep '=>')
    [ "$seen" -ge 6 ] && [ -s "$2/licenses/stint" ] &&
        [ -s "$2/licenses/libcrypto/Apache-2.0" ] || fail "$1: $(ls -R "$2")"
    ok "$1 has its libraries and their licences"
}

# has_manual WHAT FOLDER
has_manual() {
    [ -s "$2/docs/examples/client.c" ] || fail "$1 lacks the manual"
    exits "$1 has the manual, without a dead link" 0 "$PYTHON" -B "$root/tests/lint/links.py" "$2"
}

# alpine_check WHAT COMMAND...
alpine_check() {
    unshare -rm true 2>/dev/null || return 0
    exits "$1 on Alpine" 127 unshare -rm sh -c \
        'mount -t tmpfs none /etc && touch /etc/alpine-release && exec "$@"' - \
        "${plainly[@]}" "${@:2}" --version
    contains "it says what to do" "the wheel for musllinux" "$errout"
}
