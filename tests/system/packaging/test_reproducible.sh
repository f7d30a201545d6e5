#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Two builds of the same source, in folders of other names and depths, are equal byte
# for byte. The build under test is none of them, because ccache rewrites its paths.
. "$(dirname "$0")/../lib.sh"

top=$(cd "$here/../.." && pwd)
build=$(dirname "$STINT")
cached() { # NAME: of the build under test
    sed -n "s/^$1:[A-Z]*=/-D$1=/p" "$build/CMakeCache.txt"
}
build_in() { # SOURCE BUILD
    mkdir -p "$1"
    (cd "$top" && tar cf - CMakeLists.txt core client worker broker reaper testing lua cmake docs \
        deploy bench LICENSE ./*.md) | tar xf - -C "$1"
    { cmake -S "$1" -B "$2" -DBUILD_TESTING=OFF \
        -G "$(cached CMAKE_GENERATOR | cut -d= -f2)" \
        "$(cached CMAKE_C_COMPILER)" "$(cached CMAKE_C_FLAGS)" \
        -DSTINT_COMMIT="$("$STINT" version | sed -n '/unknown/!s/^commit //p')" \
        "$(cached CMAKE_BUILD_TYPE)" &&
        cmake --build "$2" -j "$(nproc)" --target stint-cli --target stint; } \
        >"$tmp/build.log" 2>&1 || fail "the build: $(tail -n 20 "$tmp/build.log")"
}
build_in "$tmp/source" "$tmp/source/build/plain"
build_in "$tmp/some/where" "$tmp/out"
for file in stint libstint.so; do
    cmp "$tmp/source/build/plain/$file" "$tmp/out/$file" || fail "$file differs"
    ok "$file is the same"
done
passed
