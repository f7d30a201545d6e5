# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# What the tests of installing share: the built packages, and a hosted Redis.
. "$(dirname "$0")/../system/lib.sh"
root=$(cd "$here/../.." && pwd)
. "$root/tests/pins/env"
app=$root/tests/install/app
dist=$(dirname "$STINT")/dist
unset STINT_LIBRARY PYTHONPATH NODE_PATH VIRTUAL_ENV STINT_EMBEDDED
export npm_config_update_notifier=false npm_config_audit=false \
    npm_config_fund=false PIP_DISABLE_PIP_VERSION_CHECK=1

# quietly COMMAND...: shows its output only if it fails
quietly() {
    "$@" >"$tmp/command.log" 2>&1 </dev/null || fail "$*"
}

service=$tmp/service
# service_start TRAIT...: imitates a hosted Redis; its URL to $url
service_start() {
    # shellcheck disable=SC2034
    url=$("$root/tests/hosted/imitate" start "$service" "$@") || fail "no Redis"
}
service_stop() {
    [ ! -d "$service" ] || "$root/tests/hosted/imitate" stop "$service"
    rm -rf "$service"
}
trap 'status=$?; service_stop; (exit $status); cleanup' EXIT

# builds_share: every build is a real one, but ccache lets the compiler run only once.
# For that all must call it by one name: each Python has a name of its own for it.
# They also have the flags of tests/run, which has filled the cache.
builds_share() {
    mkdir "$tmp/tmp"
    export CC=${CC:-gcc} TMPDIR=$tmp/tmp npm_config_cache=$tmp/npm CMAKE_GENERATOR=Ninja \
        CMAKE_C_COMPILER_LAUNCHER=ccache CCACHE_DIR=${CCACHE_DIR:-$dist/work/ccache} \
        CCACHE_BASEDIR=$tmp CCACHE_NOHASHDIR=1 STINT_BUILD_DIR=build/dist CFLAGS=-Werror
}

# packages_find: sets $wheel, $archive and $platform_archive to what build.sh has left in $dist
packages_find() {
    wheel=$(echo "$dist"/stint_queue-*-py3-none-manylinux*.whl)
    archive=$(echo "$dist"/stint-[0-9]*.tgz)
    # shellcheck disable=SC2034
    platform_archive=$(compgen -G "$dist/stint-linux-*.tgz" | grep -v -e '-musl-[^/]*$')
    [ -f "$wheel" ] && [ -f "$archive" ] ||
        fail "$dist lacks a package. The test install/build makes them."
}

# failover_survive WHAT FOLDER: runs "${serve[@]}" and "${stream[@]}", which work in
# FOLDER, against the service at $STINT_URL, and lets that fail over meanwhile.
# shellcheck disable=SC2154
failover_survive() {
    local worker streamer
    rm -f "$2/streaming" "$2/failed-over"
    "${serve[@]}" >"$tmp/worker.log" 2>&1 </dev/null &
    worker=$!
    "${stream[@]}" >"$tmp/stream.log" 2>&1 </dev/null &
    streamer=$!
    pids+=("$worker" "$streamer")
    until_true 30 "$1: tasks run over TLS, without CONFIG and FUNCTION" \
        test -e "$2/streaming"
    quietly "$root/tests/hosted/imitate" failover "$service"
    touch "$2/failed-over"
    ended "$streamer" 120
    equal "$1: every task has its result after a failover" 0 "$ended_status"
    equal "$1: Redis has each of them once" "$(<"$tmp/stream.log")" \
        "$("$STINT" list --function add --limit 0 --json | grep -c COMPLETED)"
    fsck_clean
    kill -TERM "$worker"
    ended "$worker" 30
    equal "$1: the worker ends in good order" 0 "$ended_status"
}
