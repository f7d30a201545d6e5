#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A project that takes Stint in by FetchContent, or add_subdirectory, which it
# calls, gets stint::stint, and is left alone otherwise.
. "$(dirname "$0")/../lib.sh"
root=$(cd "$here/../.." && pwd)
launcher=$(grep '^CMAKE_C_COMPILER_LAUNCHER:' \
    "$(dirname "$STINT")/CMakeCache.txt" | cut -d= -f2-)

mkdir "$tmp/parent"
cd "$tmp/parent" || fail "no directory"
cp "$root/docs/examples/cmake-project/queue.c" queue.cc # C++, so no C here
cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 4.4)
project(parent CXX)
include(FetchContent)
FetchContent_Declare(stint SOURCE_DIR $root)
FetchContent_MakeAvailable(stint)
add_executable(queue queue.cc)
target_link_libraries(queue PRIVATE stint::stint)
install(TARGETS queue)
END
exits "it is configured" 0 cmake -S . -B build -DCMAKE_C_FLAGS="-Wall -Werror" \
    -DCMAKE_C_COMPILER_LAUNCHER="$launcher"
equal "its build type" "CMAKE_BUILD_TYPE:STRING=" \
    "$(grep ^CMAKE_BUILD_TYPE: build/CMakeCache.txt)"
equal "no options but Stint's own" "" "$(grep -E \
    '^(BUILD_TESTING|DART_|CPACK_|.*_LIBRARY:)' build/CMakeCache.txt)"
cmake --build build --target help >"$tmp/help"
for target in test package completions Experimental stint-cli; do
    grep -qx "\.\.\. $target" "$tmp/help" && fail "it has a target $target"
done
ok "no targets but the library's"
cmake --build build -j2 >"$tmp/build.log" 2>&1 || fail "it is not built"
id=$(build/queue hello) || fail "its program"
equal "its program queues" QUEUED "$(field status "$id")"
exits "it is installed" 0 cmake --install build --prefix "$tmp/prefix"
equal "alone" bin/queue "$(cd "$tmp/prefix" && find . -type f | sed 's|^./||')"
passed
