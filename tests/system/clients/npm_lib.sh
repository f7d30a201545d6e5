# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For tests of a Node.js application that has the package from its archive. Sourced
# behind archives_lib.sh.

# npm_install FOLDER [PACKAGE...]: installs the archive there, with these and with
# what the folder's package.json names.
npm_install() {
    built_find 'stint-[0-9]*.tgz'
    # shellcheck disable=SC2154
    {
        mkdir -p "$1" && cd "$1" &&
            { [ -e package.json ] || echo '{"private": true}' >package.json; } &&
            npm install --no-audit --no-fund --ignore-scripts --prefer-offline \
                "$built" "${@:2}"
    } >"$tmp/install.log" 2>&1 || fail "installing the archive"
    rm "$tmp/install.log"
}
