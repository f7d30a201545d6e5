#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# shellcheck disable=SC2034,SC2154
# Installs Stint from its source in every way that npm offers, and runs the application
# in app/ with each installation. With the argument `all`, it also builds from a folder
# of a checkout. test_tools.sh installs the built archive.
. "$(dirname "$0")/checks.sh"
ways=${1:-}
checkout_make

wasmoon=$("$root/tests/fetch" node-testing) || exit
ln -s "$wasmoon/node_modules" "$tmp"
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

by_npm "git+file://$checkout"
application_run "npm with a git URL" own
has_manual "npm with a git URL" node_modules/stint
quietly tar xf "$archive" -C "$tmp"
has_manual "the archive" "$tmp/package/manual"

if [ "$ways" = all ]; then
    by_npm "$checkout/client/node"
    application_run "npm with a checkout" own
fi

by_npm "git+file://$checkout" "${without_tools[@]}"
client_alone "npm without build tools" "$stint" hiredis
quietly npm install --no-save --offline "$platform_archive"
application_run "the platform's package beside the client" own

rm "$tmp/path/uname"
printf '#!/bin/sh\necho Darwin arm64\n' >"$tmp/path/uname"
chmod +x "$tmp/path/uname"
exits "npm's stint on macOS" 127 "${plainly[@]}" "$stint" --version
contains "it says how to run a worker" "in a container" "$errout"
passed
