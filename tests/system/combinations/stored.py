# SPDX-License-Identifier: MIT
"""Checks what Redis has of the groups of a trial against schema/keys.toml."""

import re
import time
import tomllib

import redis
from cases import ROOT

# The groups, by whether their worker is full, and by their number of parts.
GROUPS = {
    (False, 1): "main",
    (False, 3): "main3",
    (True, 1): "full",
    (True, 3): "full3",
}
BASES = {
    group: [
        "{stint:%s%s}" % (group, "~%d" % k if k else "") for k in range(parts)
    ]
    for (_, parts), group in GROUPS.items()
}
DECLARED = {
    re.sub("[A-Z].*", "", key["key"]): key
    for topic, keys in tomllib.loads(
        (ROOT / "schema/keys.toml").read_text()
    ).items()
    if topic != "fleet"
    for key in keys.values()
}
# Returns each key that fits the pattern, its bytes and its time to live.
SURVEY = """
local found = {}
for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
    found[#found + 1] = string.format('%s %d %d', key,
        redis.call('MEMORY', 'USAGE', key, 'SAMPLES', '0'),
        redis.call('PTTL', key))
end
return table.concat(found, '\\n')
"""


def declaration_of(key: str) -> dict[str, str]:
    name = key.partition("}")[2]
    declared = DECLARED.get(name) or DECLARED.get(name[: name.find(":", 1) + 1])
    assert declared, f"{key} is not declared"
    return declared


def bytes_by_key(server: redis.Redis, group: str) -> dict[str, int]:
    sizes, lines = (
        {},
        server.eval(SURVEY, 0, "{stint:%s[~}]*" % group).splitlines(),
    )
    for key, size, ttl in map(str.split, lines):
        expires = declaration_of(key)["lifetime"] == "expires"
        assert ttl != "-1" or not expires, f"{key} does not expire"
        sizes[key] = int(size)
    return sizes


def kinds_of_workers(server: redis.Redis) -> set[str]:
    """Returns the kinds of keys that live workers have without any task."""
    return {
        ":idle",
        ":offers",
        ":alarms",
        *(declaration_of(key)["key"] for key in bytes_by_key(server, "main")),
    }


def of_tasks(keys: dict[str, int], of_workers: set[str]) -> list[str]:
    """Returns those keys that must not outlast the last task."""
    return [
        key
        for key in keys
        for declared in [declaration_of(key)]
        if declared["lifetime"] in ("live", "stored")
        and declared["owner"] != "worker"
        and declared["key"] not in of_workers
    ]


def counted_size(server: redis.Redis, base: str) -> int:
    """Returns the size that the reaper counts for the finished tasks of a part.
    It passes over those that have just ended, so this asks a minute later."""
    reply = server.fcall(
        "stint_trim",
        1,
        base,
        1,
        int(time.time() + 60) * 1000,
        "none",
        0,
        10**9,
        0,
        0,
    )
    return int(reply[5]) + int(reply[11])


def fsck(server: redis.Redis, base: str, keys: dict[str, int]) -> list[str]:
    """Returns the faults of a part, as `stint fsck` finds them."""
    part = [int(base[-2]) if "~" in base else 0, 3 if "3" in base else 1]
    reply = server.fcall(
        "stint_fsck_keys",
        1,
        base,
        1,
        0,
        *(key[len(base) :] for key in keys if key.startswith(base)),
    )
    faults, n_strays = reply[2 + int(reply[1]) :], int(reply[1])
    for at in [
        ["1", "0"],
        *(["0", "0" + name] for name in reply[2 : 2 + n_strays]),
    ]:
        while at != ["0", "0"]:
            reply = server.fcall("stint_fsck", 1, base, 1, 0, *at, 100, *part)
            at, faults = reply[1:3], faults + reply[4:]
    return faults
