# SPDX-License-Identifier: MIT
# cmake -D GIVEN=commit -D IN=source -D OUT=commit.c -P commit_write.cmake
# Writes OUT if the commit has changed. The commit is the first of these:
#   1. GIVEN, unless it is empty.
#   2. The one that `git archive` has written into cmake/commit.txt.
#   3. The HEAD of IN/.git. Git must not search for a repository, because it would
#      find that of a project that holds a copy of this source.
cmake_policy(VERSION 4.4)

set(commit_form "^[0-9a-f]+$")
set(commit "${GIVEN}")
if(commit STREQUAL "")
  file(STRINGS "${IN}/cmake/commit.txt" commit REGEX "${commit_form}")
elseif(NOT commit MATCHES "${commit_form}")
  message(FATAL_ERROR "STINT_COMMIT must be hexadecimal, and not ${commit}")
endif()
if(commit STREQUAL "" AND EXISTS "${IN}/.git")
  unset(ENV{GIT_COMMON_DIR})
  # Without git, or without a first commit, there is no output.
  execute_process(
    COMMAND git "--git-dir=${IN}/.git" rev-parse --quiet --verify HEAD
    OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
file(CONFIGURE OUTPUT "${OUT}" @ONLY CONTENT [[
#include "version.h"

const char program_commit[] = "@commit@";
]])
