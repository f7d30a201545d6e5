#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# test_table.sh LANGUAGE: plays the scenarios of tests/vectors/workflows in one language, on a worker with
# stint check, and in its testing modes. ONLY chooses scenarios by a part of their id or name, and
# PLAYERS the players. PATIENCE is the time that a stage may take on a worker, in seconds. With MANY=1,
# the warm players get all scenarios instead of a sample.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"

language=$1 sources=$here/workflows/table players="testing replay worker warm turns"
doc_clients
if [ "$language" = go ]; then
    players="stinttest worker"
    . "$here/../pins/go"
    go -C "$here/../../client/go" mod download || skip_all "the modules of Go could not be downloaded"
    equal "gofmt" "" "$(gofmt -l "$sources")"
    go build -C "$here/../../client/go" -o "$tmp/app" "$sources"/*.go || fail "Go does not build"
fi

failed=
for player in ${PLAYERS:-$players}; do
    mkdir "$tmp/$player"
    cd "$tmp/$player" || fail "no folder"
    cp "$sources"/{interpreter.py,*.mjs} .
    url=memory:
    case $player in warm | turns) no_embedded ;; esac # It has the killed workers of other players.
    case $player in worker | warm | turns) url=$("$STINT" embedded start) ;; esac
    STINT_URL=$url "$PYTHON" -B "$sources/drive.py" "$language" "$player" "${ONLY:-}" 2>"$tmp/$player.errors.log" ||
        failed+=" $player"
done
equal "the players that have failed" "" "$failed"
passed
