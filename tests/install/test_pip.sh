#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# shellcheck disable=SC2034,SC2154
# Installs Stint from its source in every way that pip offers, and runs the application
# in app/ with each installation. With the argument `all`, it also builds from a folder
# of a checkout. test_tools.sh installs the wheel with the program.
. "$(dirname "$0")/checks.sh"
ways=${1:-}
checkout_make

python=$PYTHON
venv="$tmp/a venv"
main=(env "PYTHONPATH=$tmp/lupa" "$venv/bin/python" main.py)
serve=(env VIRTUAL_ENV=/another "$venv/bin/stint" worker --python tasks)
quietly "$python" -m pip install --no-compile --target "$tmp/lupa" lupa
cp -r "$app" "$tmp/python-app"
cd "$tmp/python-app" || fail "no folder"

# by_pip SOURCE [PREFIX OF THE COMMAND...]: into a new environment
by_pip() {
    rm -rf "$venv"
    quietly "$python" -m venv --without-pip "$venv"
    quietly "${@:2}" "$python" -m pip --python "$venv/bin/python" install \
        --no-compile --no-cache-dir "$1"
}

by_pip "git+file://$checkout"
application_run "pip with a git URL" own
self_contained "pip with a git URL" "$(echo "$venv"/lib/*/site-packages/stint_program)"
has_manual "pip with a git URL" "$(echo "$venv"/lib/*/site-packages/stint/manual)"

if [ "$ways" = all ]; then
    by_pip "$checkout/client/python"
    application_run "pip with a checkout" own
    by_pip "$checkout" env CFLAGS=--no-such-option STINT_BUILD_DIR=
    client_alone "pip with a build that fails" "$venv/bin/stint" "build failed"
fi

by_pip "$checkout" "${without_tools[@]}"
client_alone "pip without build tools" "$venv/bin/stint" hiredis

by_pip "$(echo "$dist"/*-any.whl)"
client_alone "the wheel for other systems" "$venv/bin/stint" "the client alone"
has_manual "the wheel for other systems" "$(echo "$venv"/lib/*/site-packages/stint/manual)"
alpine_check "pip's stint" "$venv/bin/stint"
exits "pip's stint on macOS" 127 "${plainly[@]}" "$venv/bin/python" -c \
    'import sys, stint_program; sys.platform = "darwin"; sys.exit(stint_program.main())'
contains "it says how to run a worker" "in a container" "$errout"
passed
