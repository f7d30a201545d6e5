#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# shellcheck disable=SC2034,SC2154
# Uses the built packages with the tools that surround an application. With each, a task
# of app/ is tested with testing(), queued, and run by a worker. The arguments name
# cases, and the default is all of them:
#   npm      the oldest glibc; Jest, ts-node, dotenv and esbuild
#   pnpm     Vitest, webpack and Next.js
#   yarn     Yarn 4, without node_modules
#   pip      the oldest glibc
#   uv       with the extra for types
#   poetry   gevent and dotenv
. "$(dirname "$0")/checks.sh"

glibc=$("$root/tests/fetch" glibc-old) &&
    node_tools=$("$root/tests/fetch" node-tools)/node_modules &&
    python_tools=$("$root/tests/fetch" python-tools) &&
    wasmoon=$("$root/tests/fetch" node-testing)/node_modules &&
    tracing=$("$root/tests/fetch" opentelemetry-node)/node_modules || exit

export NEXT_TELEMETRY_DISABLED=1 YARN_ENABLE_TELEMETRY=0 DO_NOT_TRACK=1 DOTENV_CONFIG_QUIET=true \
    XDG_CACHE_HOME=$tmp/cache XDG_DATA_HOME=$tmp/data XDG_STATE_HOME=$tmp/state \
    npm_config_cache=$tmp/npm NODE_COMPILE_CACHE=$tmp/compiled \
    no_proxy=127.0.0.1${no_proxy:+,$no_proxy}
unset PYTHONDONTWRITEBYTECODE # else each process would compile all that it imports

# project_enter NAME: makes a project
project_enter() {
    mkdir -p "$tmp/projects"
    cp -r "$app" "$tmp/projects/$1"
    cd "$tmp/projects/$1" || fail "no folder"
    echo '{"private": true}' >package.json
}

# lend FOLDER PACKAGE...: all projects find these, as if they had installed them
lend() {
    mkdir -p "$tmp/node_modules"
    local packages=("${@:2}")
    ln -s "${packages[@]/#/$1/}" "$tmp/node_modules"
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

# with_worker WHAT COMMAND...: runs the command beside "${serve[@]}"
with_worker() {
    local pid
    worker_start "${serve[@]}"
    exits "$1" 0 "${plainly[@]}" "${@:2}"
    worker_stop "$1"
}

worker_stop() {
    kill -TERM "$pid"
    ended "$pid" 30
    equal "$1: SIGTERM ends the worker in good order" 0 "$ended_status"
}

# with_env_file WHAT COMMAND...: the same, with a Redis that only the file .env names
with_env_file() {
    local url
    service_start
    echo "STINT_URL=$url" >.env
    STINT_EMBEDDED=no "${plainly[@]}" "${serve[@]}" >"$tmp/worker.log" 2>&1 </dev/null &
    pid=$!
    pids+=("$pid")
    STINT_EMBEDDED=no exits "$1" 0 "${plainly[@]}" "${@:2}"
    worker_stop "$1"
    rm .env
    service_stop
}

# ---- The program ------------------------------------------------------------------

# trust_check WHAT COMMAND [CLIENT...]: on a host that keeps its certificates where SUSE does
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
    contains "$1 says what is missing" "install ca-certificates" "$errout"
    if [ $# -gt 2 ]; then
        STINT_URL=${url%%\?*} exits "nor does the client" 1 "${elsewhere[@]}" "" "${@:3}"
        contains "it says so, too" "install ca-certificates" "$errout"
    fi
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

# glibc_check WHAT FOLDER: the program works with the loader and the C library of 2.34
glibc_check() {
    local libraries=("$glibc"/*/sysroot/lib64) ours
    ours=$(getconf GNU_LIBC_VERSION)
    if [ "${ours##*.}" -gt 36 ]; then
        echo "# packages that are built with $ours need more than glibc 2.34"
        return
    fi
    local program=("${libraries[0]}"/ld-linux* --inhibit-cache
        --library-path "${libraries[0]}" "$2/bin/stint")
    LD_TRACE_LOADED_OBJECTS=1 "${program[@]}" >"$tmp/loaded"
    equal "$1 takes nothing from this host's glibc" "" \
        "$(grep '=>' "$tmp/loaded" | grep -vF -e "=> $2/" -e "=> ${libraries[0]}/")"
    LD_BIND_NOW=1 exits "$1 queues a task with glibc 2.34" 0 "${program[@]}" queue-task f
    equal "$1: the task is there" QUEUED "$(field status "$out")"
}

# launcher_ends SIGNAL COMMAND...: the worker finishes its task, and then ends too
launcher_ends() {
    local pid worker id
    echo '{"tasks": {"hold": {"exec": ["sh", "-c", "until [ -e go ]; do sleep 0.1; done"]}}}' \
        >"$tmp/worker.json"
    worker_start "${@:2}" --config "$tmp/worker.json"
    worker=$(worker_pid)
    pids+=("$worker")
    rm -f go
    id=$("$STINT" queue-task hold)
    until_true 30 "a task runs" has_status RUNNING "$id"
    kill "-$1" "$pid"
    until_true 30 "SIG$1 to $2 stops the worker" grep -q TERMINATING "$tmp/worker.log"
    touch go
    until_true 30 "it ends" gone "$worker"
    forget "$worker"
    ended "$pid" 30
    equal "it has finished its task" COMPLETED "$(field status "$id")"
}

# ---- Node.js ----------------------------------------------------------------------

stint=node_modules/.bin/stint

# bundle_run WHAT FOLDER ENDING: a bundle runs where it finds neither Stint nor a driver
bundle_run() {
    local main=(node "$2/main.$3") serve=("$stint" worker --node "$2/tasks.$3")
    application_run "$1" system
}

esbuild_check() {
    local format ending bundle
    for format in cjs esm; do
        ending=${format/esm/mjs}
        bundle=("$node_tools/.bin/esbuild" --bundle --platform=node --format="$format"
            --outdir="$tmp/esbuild" --out-extension:.js=".$ending" --log-level=warning)
        echo 'require("stint").task("add", () => 0).delay().then((job) => console.log(job.id));' \
            >requiring.cjs
        # The tasks keep their names, which the application looks for in a traceback.
        quietly "${bundle[@]}" tasks=traced_tasks.mjs requiring.cjs
        equal "esbuild has no warning" "" "$(<"$tmp/command.log")"
        quietly "${bundle[@]}" main=traced_main.mjs --minify
        bundle_run "esbuild's $format" "$tmp/esbuild" "$ending"
        exits "esbuild's $format of a program with require" 0 \
            node "$tmp/esbuild/requiring.$ending"
        equal "it queues a task" QUEUED "$(field status "$out")"
    done
}

case_npm() {
    local main=(node main.mjs) serve=("$stint" worker --node tasks.mjs) program signal
    project_enter npm
    quietly npm install "$archive"
    equal "no other package of our names is asked for" node_modules/stint \
        "$(grep -oE '"[^" ]*stint[^" ]*": \{' package-lock.json | tr -d '":{ ')"
    equal "nor does the package depend on one" "" "$(node -p '
        const p = require("stint/package.json");
        Object.keys({...p.dependencies, ...p.optionalDependencies, ...p.peerDependencies})
            .filter((name) => name.includes("stint")).join()')"
    application_run "npm" own
    program=$(echo "$PWD"/node_modules/stint/program/*-musl)
    program=${program%-musl}
    self_contained "the archive" "$program"
    glibc_check "the archive" "$program"
    trust_check "the archive" "$stint"
    launcher_check "npm's stint" "$stint"
    hosted_check "the archive" node stream.mjs

    exits "npx passes the exit status on" 2 "${plainly[@]}" npx stint no-such-command
    for signal in TERM HUP KILL; do
        launcher_ends "$signal" npx stint worker
    done
    npm pkg set scripts.worker='stint worker'
    launcher_ends TERM npm run worker --

    with_worker "Jest" node "$node_tools/.bin/jest" jest.test --testTimeout 300000

    echo '{"compilerOptions": {"module": "nodenext", "target": "es2025", "types": ["node"],
        "strict": true, "skipLibCheck": true}}' >tsconfig.json
    echo "require('ts-node/register/transpile-only'); require('./tasks.ts');" >worker.js
    serve=(node "$node_tools/.bin/dotenv" run -- "$stint" worker --node worker.js --processes 1)
    with_env_file "ts-node and dotenv" node "$node_tools/.bin/ts-node" main.ts
    equal "their results" "3 3" "$out"

    esbuild_check
}

# client_pack: sets $client to the archive as another platform would have built it
client_pack() {
    client=$tmp/client.tgz
    [ ! -e "$client" ] || return 0
    tar xf "$archive" -C "$tmp" --exclude=package/program
    tar czf "$client" -C "$tmp" package
}

next_check() {
    local address server pid verb
    rm ./*.ts # Next.js would check their types
    # Turbopack reads nothing outside its root, and the lent packages are links.
    echo 'module.exports = {turbopack: {root: "/"}};' >next.config.js
    quietly node "$node_tools/.bin/next" build
    equal "Next.js has no warning" "" "$(grep -i -A9 warning "$tmp/command.log")"
    worker_start "$stint" worker --node traced_tasks.mjs
    # Stint looks for wasmoon from where Next.js is, and that is not in this project.
    NODE_PATH=$wasmoon node "$node_tools/.bin/next" start --hostname 127.0.0.1 --port 0 \
        >"$tmp/next.log" 2>&1 </dev/null &
    server=$!
    pids+=("$server")
    until_true 60 "Next.js listens" grep -q Ready "$tmp/next.log"
    address=$(grep -om1 'http://127.0.0.1:[0-9]*' "$tmp/next.log")
    for verb in test:3 run:3 trace:true; do
        equal "Next.js: /${verb%:*}" "${verb#*:}" \
            "$(curl -s --max-time 300 "$address/${verb%:*}")"
    done
    kill_hard "$server"
    worker_stop "Next.js"
}

case_pnpm() {
    local main=(node main.mjs) serve=("$stint" worker --node tasks.mjs)
    project_enter pnpm
    ln -sf "$(command -v sed)" "$(command -v dirname)" "$tmp/path" # for pnpm's launcher
    local add=(node "$node_tools/pnpm/bin/pnpm.mjs" add --store-dir "$tmp/pnpm"
        --config.update-notifier=false --config.minimum-release-age="$age")
    quietly "${add[@]}" "$archive"
    application_run "pnpm" own
    exits "pnpm passes the exit status on" 2 node "$node_tools/pnpm/bin/pnpm.mjs" stint no-such-command
    with_worker "Vitest" node "$node_tools/.bin/vitest" run vitest.test --testTimeout 300000
    quietly node webpack.cjs "$tmp/webpack"
    bundle_run "webpack" "$tmp/webpack" js
    next_check

    client_pack
    project_enter pnpm-apart
    quietly "${add[@]}" "$client" "$platform_archive"
    exits "pnpm: the platform's package is found" 0 "${plainly[@]}" "$stint" --version
}

case_yarn() {
    local yarn=(node "$node_tools/.bin/yarn")
    local main=("${yarn[@]}" node main.mjs) serve=("${yarn[@]}" stint worker --node tasks.mjs)
    project_enter yarn
    touch yarn.lock
    YARN_NPM_REGISTRY_SERVER=$(npm config get registry)
    export YARN_NPM_REGISTRY_SERVER YARN_GLOBAL_FOLDER=$tmp/yarn \
        YARN_NPM_MINIMAL_AGE_GATE=$age YARN_ENABLE_IMMUTABLE_INSTALLS=false
    quietly "${yarn[@]}" add "stint@file:$archive" wasmoon-lua5.1
    application_run "Yarn" own
    exits "Yarn passes the exit status on" 2 "${plainly[@]}" "${yarn[@]}" stint no-such-command
    launcher_ends TERM "${yarn[@]}" stint worker

    local name=${platform_archive##*/}
    client_pack
    quietly "${yarn[@]}" add "stint@file:$client" "${name%-*}@file:$platform_archive"
    exits "Yarn: the platform's package is found" 0 "${plainly[@]}" "${yarn[@]}" stint --version
}

# ---- Python -----------------------------------------------------------------------

case_pip() {
    local venv="$tmp/a venv" program
    local main=("$venv/bin/python" main.py)
    local serve=(env VIRTUAL_ENV=/another "$venv/bin/stint" worker --python tasks)
    project_enter pip
    quietly "$PYTHON" -m venv --without-pip "$venv"
    quietly "$PYTHON" -m pip --python "$venv/bin/python" install --no-compile \
        "${wheel}[redis,testing]"
    grep -q 'does not provide the extra' "$tmp/command.log" && fail "an extra is missing"
    application_run "pip" own
    program=$(echo "$venv"/lib/*/site-packages/stint_program)
    self_contained "the wheel" "$program"
    glibc_check "the wheel" "$program"
    # A Python may bring certificates of its own. This one looks only at the host's.
    trust_check "the wheel" "$venv/bin/stint" \
        env SSL_CERT_FILE=/etc/ssl/cert.pem SSL_CERT_DIR=/etc/ssl/certs "${main[@]}" queue
    launcher_check "pip's stint" "$venv/bin/stint"
    hosted_check "the wheel" "$venv/bin/python" stream.py
}

case_uv() {
    local uv=$python_tools/bin/uv
    local main=("$uv" run --no-sync main.py)
    local serve=("$uv" run --no-sync stint worker --python tasks)
    project_enter uv
    export UV_PYTHON=$PYTHON UV_PYTHON_DOWNLOADS=never
    quietly "$uv" init --bare
    quietly "$uv" add ${PIP_CONSTRAINT:+--constraints "$PIP_CONSTRAINT"} "${wheel}[testing,types]"
    application_run "uv" own
}

case_poetry() {
    local poetry=(env "PYTHONPATH=$python_tools" python3 -m poetry) pins
    local serve=(.venv/bin/dotenv run -- .venv/bin/stint worker --python patched)
    project_enter poetry
    export POETRY_KEYRING_ENABLED=false
    quietly python3 -m venv --without-pip .venv
    printf '[project]\nname = "app"\nversion = "1"\nrequires-python = "~=3.15"\n%s\n' \
        $'[tool.poetry]\npackage-mode = false' >pyproject.toml
    mapfile -t pins < <(grep -hE '^(click|gevent|greenlet|lupa|python-dotenv|redis|zope.*)==[^;]*$' \
        "$root"/tests/pins/{constraints,gevent.pip,redis-py-new.pip} | sort -u)
    quietly "${poetry[@]}" add "$wheel" "${pins[@]}"
    exits "poetry runs stint" 0 "${poetry[@]}" run stint --version
    with_env_file "poetry, gevent and dotenv" .venv/bin/python patched.py
    equal "their results" "3 210" "$out"
}

# pnpm and Yarn take the day of tests/pins/env as an age in minutes.
age=$((($(date +%s) - $(date +%s -d "${npm_config_before:-now}")) / 60))
lend "$node_tools" @types dotenv next react react-dom ts-node typescript vitest webpack
lend "$tracing" @opentelemetry
lend "$wasmoon" wasmoon-lua5.1
[ $# -gt 0 ] || set -- npm pnpm yarn pip uv poetry
for name in "$@"; do
    "case_$name"
done
passed
