#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# lua/base/json.lua finds the same member of an object as Python's parser, and
# survives text that is cut or is no JSON.
. "$(dirname "$0")/../lib.sh"

# Prints pairs of lines: an object, and the value of its member "zone", or nil.
python3 - >"$tmp/cases" <<'END'
import json, random
dice = random.Random(1)
def text():
    return "".join(dice.choices([*'"\\{}[]:, a', '"zone":"x"'], k=dice.randrange(6)))
def members(depth):
    return {dice.choice(["zone", "a", text()]): value(depth) for _ in range(dice.randrange(5))}
def value(depth):
    kind = dice.randrange(5 if depth < 3 else 3)
    if kind < 3:
        return text() if kind < 2 else dice.choice([-1.5e30, 7, True, None])
    return members(depth + 1) if kind == 3 else [value(depth + 1) for _ in range(dice.randrange(3))]
for i in range(2000):
    whole = members(0)
    if i % 20 == 0:  # arguments that reach beyond what the module reads
        whole = {"args": [{"zone": text()} for _ in range(400)], **whole}
    print("f", json.dumps(whole, separators=dice.choice([(",", ":"), (" , ", " : ")])))
    zone = whole.get("zone")
    print(json.dumps(zone)[1:-1] if isinstance(zone, str) else "nil")
END
cat >"$tmp/check.lua" <<'END'
local json, n_found = dofile(arg[1]), 0
for object in io.lines() do
    local wanted, got = io.read(), json.string_member(object, 'zone')
    assert(tostring(got) == wanted, object .. ' has ' .. wanted .. ', not ' .. tostring(got))
    n_found = n_found + (got and 1 or 0)
    for cut = 1, #object < 100 and #object or 0 do
        json.string_member(string.sub(object, cut), 'zone')
        json.string_member(string.sub(object, 1, cut) .. '}', 'zone')
    end
end
assert(n_found > 200, 'too few objects have the member')
END
lua5.1 "$tmp/check.lua" "$here/../../lua/base/json.lua" <"$tmp/cases" || fail "a wrong member"
ok "all members are found"
passed
