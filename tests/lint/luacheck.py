#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs luacheck on each module of lua/, and checks that every function has room
to grow. Run: luacheck.py SOURCE."""
import pathlib
import re
import subprocess
import sys

# Lua allows a function 60 names from outside, and 200 of its own.
UPVALUES_MAX, SLOTS_MAX = 40, 150
FUNCTION = re.compile(r"<.*:(\d+),\d+>.*\n.* (\d+) slots?, (\d+) upvalues?")

root = pathlib.Path(sys.argv[1])
files = sorted(path.relative_to(root) for path in root.glob("lua/**/*.lua"))
status = subprocess.call(
    ["luacheck", "--formatter", "plain", "--codes", *files], cwd=root)

n_functions = 0
for file in files:
    listing = subprocess.check_output(["luac5.1", "-p", "-l", file], cwd=root,
                                      text=True, errors="replace")
    for line, slots, upvalues in FUNCTION.findall(listing):
        n_functions += 1
        if int(upvalues) > UPVALUES_MAX or int(slots) > SLOTS_MAX:
            print(f"{file}:{line}: split this function: it uses {upvalues} "
                  f"names from outside, and {slots} slots for its own")
            status = 1
assert n_functions > len(files) > 100, "where are the functions?"
sys.exit(status)
