#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs the commands of the Dockerfiles of `stint init` in a folder, with the built
# packages. It builds no image, and leaves out what apt installs.
. "$(dirname "$0")/lib.sh"
packages_find
export npm_config_cache=$tmp/npm

# image_check NAME PACKAGE BIN OPTION...: BIN is the folder that gets the program
image_check() {
    local command id
    mkdir -p "$tmp/$1/vendor"
    cd "$tmp/$1" || fail "no folder"
    cp "$app"/tasks.{py,mjs} .
    cp "$2" vendor
    echo '{"private": true}' >package.json
    echo redis >requirements.txt
    exits "$1: init" 0 "$STINT" init compose "${@:4}"
    quietly sh -ec "$(sed -n 's/^    npm/npm/p' <<<"$out")"
    rm -rf node_modules
    quietly env "PATH=$3:$PATH" sh -ec "$(sed -z 's/\\\n//g' deploy/Dockerfile |
        sed -n 's/^RUN --mount=[^ ]* //p')"
    mapfile -t command < <(sed -n 's|/etc/stint/|deploy/|; s/^CMD //p' deploy/Dockerfile |
        tr -d '[]" ' | tr , '\n')
    case $1 in
    programs) id=$("$STINT" queue-task sleep --args '[0]') ;;
    *) id=$("$STINT" queue-task add --args '[1, 2]') ;;
    esac
    exits "$1: the image's command" 0 "$3/stint" "${command[@]}" --drain
    equal "$1: it has run a task" COMPLETED "$(field status "$id")"
}

quietly /usr/bin/python3 -m venv "$tmp/venv"
image_check python "$wheel" "$tmp/venv/bin" --python tasks
image_check node "$archive" node_modules/.bin --node tasks.mjs
image_check programs "$platform_archive" bin
passed
