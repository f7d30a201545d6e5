# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For tests that use the clients as a user does: from their archives, outside the
# checkout, with the python3 and node of PATH. Sourced behind lib.sh.
root=$(cd "$here/../.." && pwd)
. "$root/tests/pins/env"
unset STINT_LIBRARY PYTHONPATH NODE_PATH
export npm_config_update_notifier=false PIP_DISABLE_PIP_VERSION_CHECK=1

# archives_install "PACKAGES OF PIP" "PACKAGES OF NPM": builds the archives and
# installs them with these, for programs below $tmp
archives_install() {
    python3 --version && node --version || fail "no python3 or node"
    # shellcheck disable=SC2086
    {
        mkdir "$tmp/checkout" &&
            tar c -C "$root" client lua testing -T "$root/docs/manual.txt" | tar x -C "$tmp/checkout" &&
            cd "$tmp/checkout" &&
            python3 -m venv "$tmp/venv" && PATH=$tmp/venv/bin:$PATH &&
            pip install --no-compile build &&
            python3 -m build client/python --outdir dist &&
            npm pack ./client/node &&
            mv dist/* ./*.tgz "$tmp" && cd "$tmp" && rm -r checkout &&
            pip install --no-compile "$(echo stint_queue-*.whl)[redis,testing]" $1 &&
            echo '{"private": true}' >package.json &&
            npm install --no-audit --no-fund --ignore-scripts ./stint-*.tgz $2
    } >"$tmp/install.log" 2>&1 || fail "building and installing the archives"
    rm "$tmp/install.log"
}

# built_find PATTERN: sets $built to that package, which has the program
built_find() {
    # shellcheck disable=SC2034
    built=$(compgen -G "${STINT%/*}/dist/$1") ||
        fail "there is no $1. The test install/build makes it."
}

# program_is_below FOLDER: of the only worker that is at work
program_is_below() {
    local pid
    pid=$("$STINT" workers --json | grep ACTIVE | json_field pid)
    contains "the worker is the package's own program" "$(realpath "$1")/" \
        "$(readlink "/proc/$pid/exe")"
}

free_port() {
    python3 -c 'import socket
print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'
}

started=()
# start NAME COMMAND...: in the background, with output to $tmp/NAME.log
start() {
    "${@:2}" >"$tmp/$1.log" 2>&1 </dev/null &
    pids+=("$!")
    started+=("$!")
}
stop_started() {
    local pid
    kill "${started[@]}" || fail "a process has ended by itself"
    for pid in "${started[@]}"; do
        ended "$pid" 10
    done
    started=()
}
