# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2034,SC2154
# What test_pip.sh and test_npm.sh check with each installation. With the argument
# `all`, they also build from the folders of a checkout, which repeats the work for
# a git URL.
. "$(dirname "$0")/lib.sh"
ways=${1:-}

builds_share
packages_find
checkout=$tmp/checkout
quietly git clone "$dist/work/checkout" "$checkout"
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

redis_reset() {
    quietly "$STINT" embedded stop
    rm -rf "$STINT_HOME/redis"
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
        # Every manylinux has zlib.
        [[ $path == "$tmp"/* || $name == libz ]] || fail "$1 needs $path"
        compgen -G "$2/licenses/$name*/copyright" >/dev/null ||
            fail "$1 lacks the licence of $name"
        seen=$((seen + 1))
    done < <(ldd "$2/bin/stint" | grep '=>')
    [ "$seen" -ge 6 ] && [ -s "$2/licenses/stint" ] &&
        [ -s "$2/licenses/libcrypto/Apache-2.0" ] || fail "$1: $(ls -R "$2")"
    ok "$1 has its libraries and their licences"
}

# trust_check WHAT COMMAND: on a host that keeps its certificates where SUSE does
trust_check() {
    local url
    if ! unshare -rm true 2>/dev/null; then
        echo "# no mount namespaces: only test_bare_root.sh checks the certificates"
        return
    fi
    service_start tls
    # shellcheck disable=SC2016
    local elsewhere=(env -u SSL_CERT_FILE -u SSL_CERT_DIR unshare -rm sh -c '
        mount -t tmpfs none /usr/lib/ssl && mount -t tmpfs none /etc/ssl &&
        { [ -z "$0" ] || cp "$0" /etc/ssl/ca-bundle.pem; } && exec "$@"')
    exits "$1 trusts the host's certificates" 0 \
        "${elsewhere[@]}" "$service/ca.crt" "$2" queue-task f --url "${url%%\?*}"
    exits "$1 trusts no others" 3 \
        "${elsewhere[@]}" "" "$2" queue-task f --url "${url%%\?*}"
    contains "$1 says so" certificate "$errout"
    service_stop
}

# hosted_check WHAT STREAM...
hosted_check() {
    service_start tls no-config no-function failover
    stream=("${@:2}")
    STINT_URL=$url failover_survive "$1" .
    service_stop
}

# launcher_check WHAT COMMAND
launcher_check() {
    local pid
    exits "$1 passes the exit status on" 2 "${plainly[@]}" "$2" no-such-command
    redis_reset
    exits "$1: a worker without redis-server" 1 "${no_redis[@]}" "${serve[@]}"
    contains "$1: it says how to get one" "apt install redis-server" "$errout"
    exits "$1: delay() without redis-server" 1 "${no_redis[@]}" "${main[@]}" queue
    contains "$1: it says so, too" "apt install redis-server" "$errout"
    worker_start "${serve[@]}"
    equal "$1 becomes the worker, which gets all signals" "$pid" "$(worker_pid)"
    kill_hard "$pid"
}

# worker_start COMMAND...: sets $pid, and $name to the name of the worker
worker_start() {
    name=w$checks
    "${plainly[@]}" "$@" --name "$name" >"$tmp/worker.log" 2>&1 </dev/null &
    pid=$!
    pids+=("$pid")
    until_true 30 "the worker has started" worker_pid >/dev/null
}
worker_pid() {
    "$STINT" workers --json | grep "\"$name\"" | json_field pid
}
