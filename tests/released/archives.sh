# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# Follows a release's archives_lib.sh. Instead of building archives and downloading the
# newest frameworks, it takes today's installed packages and the suite's pinned sets.
# shellcheck disable=SC2154 # lib.sh sets tmp
archives_install() {
    local component installed=$tmp/prefix/share/stint
    for component in python node; do
        cmake --install "${STINT%/*}" --prefix "$tmp/prefix" --component $component \
            >"$tmp/install.log" 2>&1 || fail "installing the package for $component"
    done
    cp -r "$RELEASED_MODULES" "$installed/node" "$tmp" &&
        mv "$tmp/node" "$tmp/node_modules/stint" || fail "copying the modules"
    cp "$RELEASED_MODULES"/../package*.json "$tmp" # Next finds its root by the lock file
    mkdir "$tmp/bin"
    ln -s "$PYTHON" "$tmp/bin/python3"
    export PYTHONPATH=$installed/python:$RELEASED_SITE PATH=$tmp/bin:$RELEASED_SITE/bin:$PATH
    cd "$tmp" || fail "no directory"
}
