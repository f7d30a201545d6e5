# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For tests of a Node.js application that has the package from its archive. Sourced
# behind archives_lib.sh.

# npm_install FOLDER [PACKAGE...]: installs the archive there, with these and with
# what the folder's package.json names. The archive has no program: $STINT is that.
npm_install() {
    {
        mkdir -p "$1" "$tmp/checkout/client" &&
            cp -r "$root/lua" "$tmp/checkout" &&
            cp -r "$root/client/node" "$tmp/checkout/client" && cd "$1" &&
            STINT_BUILD_PROGRAM=no npm pack "$tmp/checkout/client/node" &&
            rm -r "$tmp/checkout" &&
            { [ -e package.json ] || echo '{"private": true}' >package.json; } &&
            npm install --no-audit --no-fund --ignore-scripts --prefer-offline \
                ./stint-*.tgz "${@:2}"
    } >"$tmp/install.log" 2>&1 || fail "building and installing the archive"
    rm "$tmp/install.log"
}
