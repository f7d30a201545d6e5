#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Another build of the same source, in a folder of another name and depth, is equal
# to the one under test byte for byte.
. "$(dirname "$0")/lib.sh"

top=$(cd "$here/../.." && pwd)
build=$(dirname "$STINT")
cached() { # NAME: of the build under test
    sed -n "s/^$1:[A-Z]*=/-D$1=/p" "$build/CMakeCache.txt"
}
mkdir -p "$tmp/some/where"
(cd "$top" && tar cf - CMakeLists.txt core client worker broker reaper testing lua cmake docs \
    deploy bench LICENSE README.md CHANGELOG.md) | tar xf - -C "$tmp/some/where"
{ cmake -S "$tmp/some/where" -B "$tmp/out" -DBUILD_TESTING=OFF \
    -G "$(cached CMAKE_GENERATOR | cut -d= -f2)" \
    "$(cached CMAKE_C_COMPILER)" "$(cached CMAKE_C_FLAGS)" \
    -DSTINT_COMMIT="$("$STINT" version | sed -n '/unknown/!s/^commit //p')" \
    "$(cached CMAKE_BUILD_TYPE)" &&
    cmake --build "$tmp/out" -j "$(nproc)" --target stint-cli --target stint; } \
    >"$tmp/build.log" 2>&1 || fail "the build: $(tail -n 20 "$tmp/build.log")"
for file in stint libstint.so; do
    cmp "$build/$file" "$tmp/out/$file" || fail "$file differs"
    ok "$file is the same"
done
passed
