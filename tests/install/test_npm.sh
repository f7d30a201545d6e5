#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# shellcheck disable=SC2034,SC2154
# Installs Stint in every way that npm offers, and runs the application in app/ with
# each installation.
. "$(dirname "$0")/checks.sh"

quietly npm install --prefix "$tmp" wasmoon-lua5.1@1.18.10 esbuild@0.25
cp -r "$app" "$tmp/node-app"
cd "$tmp/node-app" || fail "no folder"
stint=node_modules/.bin/stint
main=(node main.mjs)
serve=("$stint" worker --node tasks.mjs)

# by_npm SOURCE [PREFIX OF THE COMMAND...]: into an empty project
by_npm() {
    rm -rf node_modules package-lock.json
    echo '{"private": true}' >package.json
    quietly git -C "$checkout" clean -fdxq
    quietly "${@:2}" npm install --prefer-offline --install-links "$1"
}

by_npm "$archive"
equal "no other package of our names is asked for" node_modules/stint \
    "$(grep -oE '"[^" ]*stint[^" ]*": \{' package-lock.json | tr -d '":{ ')"
equal "nor does the package depend on one" "" "$(node -p '
    const p = require("stint/package.json");
    Object.keys({...p.dependencies, ...p.optionalDependencies, ...p.peerDependencies})
        .filter((name) => name.includes("stint")).join()')"
application_run "the archive" own
self_contained "the archive" "$(echo "$PWD"/node_modules/stint/program/*)"
trust_check "the archive" "$stint"
launcher_check "npm's stint" "$stint"
hosted_check "the archive" node stream.mjs

exits "npx passes the exit status on" 2 "${plainly[@]}" npx stint no-such-command
npm pkg set scripts.worker='stint worker'
# npx_ends SIGNAL COMMAND...: the worker finishes its task, and then ends too
npx_ends() {
    local pid worker id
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
echo '{"tasks": {"hold": {"exec": ["sh", "-c", "until [ -e go ]; do sleep 0.1; done"]}}}' \
    >"$tmp/worker.json"
for signal in TERM HUP KILL; do
    npx_ends "$signal" npx stint worker
done
npx_ends TERM npm run worker --

# A bundle runs where there is no node_modules with Stint or a driver.
for format in cjs esm; do
    ending=${format/esm/mjs}
    quietly "$tmp/node_modules/.bin/esbuild" main.mjs tasks.mjs --bundle \
        --platform=node --format="$format" --outdir="$tmp/bundle" \
        --out-extension:.js=".$ending" --log-level=warning
    equal "esbuild has no warning" "" "$(<"$tmp/command.log")"
    # The tasks keep their names, which the application looks for in a traceback.
    quietly "$tmp/node_modules/.bin/esbuild" main.mjs --bundle --minify \
        --platform=node --format="$format" --outfile="$tmp/bundle/main.$ending"
    main=(node "$tmp/bundle/main.$ending")
    serve=("$stint" worker --node "$tmp/bundle/tasks.$ending")
    application_run "a bundle as $format" system
    echo 'require("stint").task("add", () => 0).delay().then((job) => console.log(job.id));' \
        >requiring.cjs
    quietly "$tmp/node_modules/.bin/esbuild" requiring.cjs --bundle --platform=node \
        --format="$format" --outfile="$tmp/bundle/requiring.$ending"
    exits "a bundle as $format of a program with require" 0 \
        node "$tmp/bundle/requiring.$ending"
    equal "it queues a task" QUEUED "$(field status "$out")"
done
main=(node main.mjs)
serve=("$stint" worker --node tasks.mjs)

by_npm "git+file://$checkout"
application_run "npm with a git URL" own

if [ "$ways" = all ]; then
    by_npm "$checkout/client/node"
    application_run "npm with a checkout" own
fi

by_npm "git+file://$checkout" "${without_tools[@]}"
client_alone "npm without build tools" "$stint" hiredis
quietly npm install --no-save --offline "$dist"/stint-linux-*.tgz
application_run "the platform's package beside the client" own

rm "$tmp/path/uname"
printf '#!/bin/sh\necho Darwin arm64\n' >"$tmp/path/uname"
chmod +x "$tmp/path/uname"
exits "npm's stint on macOS" 127 "${plainly[@]}" "$stint" --version
contains "it says how to run a worker" "in a container" "$errout"
passed
