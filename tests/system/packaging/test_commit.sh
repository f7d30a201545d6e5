#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# `stint version` shows the commit of its source, wherever that source has come from.
# A small project with cmake/commit.cmake stands in for Stint, which builds for minutes.
. "$(dirname "$0")/../lib.sh"
root=$(cd "$here/../.." && pwd)
have git || exit 77

# ---- The program -----------------------------------------------------------------

version=$(sed -n 's/.*VERSION_[A-Z]* *\([0-9]*\)$/\1/p' "$root/client/include/stint/base.h" |
    paste -sd .)
commit=$(grep -oP 'program_commit\[\] = "\K[^"]*' "${STINT%/*}/commit.c")
json=${commit:+\"$commit\"}
equal "stint version" "stint $version"$'\n'"commit ${commit:-unknown}" "$("$STINT" version)"
equal "a script gets one line of --version" "stint $version" "$("$STINT" --version)"
contains "a terminal gets the commit, too" "commit ${commit:-unknown}" \
    "$(python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$STINT" --version </dev/null)"
for words in 'version --json' '--version --json' '--json version'; do
    # shellcheck disable=SC2086 # words
    equal "$words" "{\"version\":\"$version\",\"commit\":${json:-null}}" "$("$STINT" $words)"
done
for file in package.json client/node/package.json client/python/pyproject.toml \
    client/python/stint/__init__.py; do
    equal "the version in $file" "$version" \
        "$(grep -oP '^\s*["_]*version["_]*\s*[:=] "\K[^"]*' "$root/$file")"
done
[ -z "$commit" ] || exits "the library lacks the commit" 1 grep -q "$commit" "${STINT%/*}/libstint.so"
contains "the soname" '[libstint.so.0.4]' "$(readelf -d "${STINT%/*}/libstint.so")"

# ---- The build -------------------------------------------------------------------

cd "$tmp" || fail "no directory"
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_{NAME=test,EMAIL=test@localhost}
mkdir -p source/cmake
cp "$root"/cmake/commit*.cmake source/cmake
cp "$root"/{.gitattributes,client/cli/version.h} source
printf '$%s$\n' Format:%H >source/cmake/commit.txt
cat >source/CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 4.4)
project(small C)
add_executable(stint-cli main.c)
include_directories(.)
include(cmake/commit.cmake)
END
cat >source/main.c <<'END'
#include <stdio.h>
#include "version.h"
int main(void) { return puts(program_commit) < 0; }
END

# shows WHAT COMMIT FOLDER [options of cmake]: it configures only the first time
shows() {
    {
        [ -d "$3.build" ] || cmake -S "$3" -B "$3.build" "${@:4}"
        cmake --build "$3.build"
    } >"$tmp/build.log" 2>&1 || fail "$1: the build"
    equal "$1" "$2" "$("$3.build/stint-cli")"
}
new_commit() { # FOLDER: prints it
    git -C "$1" add . && git -C "$1" commit -q --allow-empty -m "in $1" &&
        git -C "$1" rev-parse HEAD
}

shows "without git, it is unknown" "" source
git init -q source
shows "and before the first commit" "" source
shows "a checkout" "$(new_commit source)" source
second=$(new_commit source)
shows "a new commit" "$second" source
equal "compiles one file" 1 "$(grep -c 'Building C' "$tmp/build.log")"
shows "the same commit" "$second" source
equal "builds nothing" 0 "$(grep -c 'Building C\|Linking' "$tmp/build.log")"
git -C source worktree add -q ../worktree
shows "a worktree" "$(new_commit worktree)" worktree

git init -q outer
mkdir outer/archive outer/copy
git -C source archive HEAD | tar -x -C outer/archive
cp -r source/* outer/copy
new_commit outer >/dev/null
shows "an archive, even inside another repository" "$second" outer/archive
GIT_DIR=$tmp/outer/.git shows "a copy inside another repository" "" outer/copy
mkdir outer/copy/.git
shows "even with an empty .git" "" outer/copy
cmake outer/copy.build -DSTINT_COMMIT=abc123 >"$tmp/build.log" || fail "configuring"
shows "STINT_COMMIT" abc123 outer/copy
passed
