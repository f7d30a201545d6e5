# SPDX-License-Identifier: MIT
"""The ids of tasks, and the names of functions, groups and parts.

The key of a limit and a unique key may be any text. Rules and records hold them
in a form without blanks, which docs/keys.md describes."""
from __future__ import annotations

import binascii
import functools
import os
import re
import sys
import time
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, unquote

from .generated import KEY_BYTES_MAX

if TYPE_CHECKING:
    from uuid import UUID

LIMIT_RULE = ("NAME or NAME/KEY, with a NAME of A-Za-z0-9_.- and any KEY of up "
              "to %d bytes" % KEY_BYTES_MAX)
_ENCODED = "\x7f"  # begins an encoded unique key
_NAME = re.compile(r"[A-Za-z0-9_.-]{1,128}")
_SHORT_ID = re.compile(r"[A-Za-z0-9_.:-]{1,123}")
_PLAIN = re.compile(r"[!-~]{1,128}")
_TEXT = re.compile("[^\\x00\\ud800-\\udfff]+")


def is_key(v: object) -> bool:
    return (isinstance(v, str) and bool(_TEXT.fullmatch(v))
            and len(v.encode()) <= KEY_BYTES_MAX)


def is_limit(v: object) -> bool:
    name, slash, key = v.partition("/") if isinstance(v, str) else ("", "", "")
    return bool(_NAME.fullmatch(name)) and (not slash or is_key(key))


def _encoded(key: str) -> str:
    return quote(key, safe=":@").replace("~", "%7E")


def limit_stored(limit: str) -> str:
    name, slash, key = limit.partition("/")
    return name + slash + _encoded(key)


def limits_shown(stored: str) -> list[str]:
    """Takes the field `limits` of a record."""
    return [unquote(limit) for limit in stored.split("+")]


def unique_stored(key: str) -> str:
    return key if _PLAIN.fullmatch(key) or not key else _ENCODED + _encoded(key)


def unique_shown(stored: str) -> str:
    return unquote(stored[1:]) if stored.startswith(_ENCODED) else stored


_DIGITS = "0123456789abcdefghjkmnpqrstvwxyz"
_TO_BASE_32 = str.maketrans(_DIGITS, "0123456789abcdefghijklmnopqrstuv")
_PAIRS = [first + second for first in _DIGITS for second in _DIGITS]
_MADE_ID = re.compile("0[%s]{9}[ef][%s]{2}[89abrstv][%s]{12}"
                      % ((_DIGITS,) * 3))
_DIGIT_OF_BYTE = _DIGITS.encode() * 8


@functools.lru_cache(1)
def _id_head(n: int) -> str:
    """Returns the digits that change about once a second."""
    return "".join(_PAIRS[n >> shift & 1023] for shift in (30, 20, 10, 0))


def id_make() -> str:
    """Makes a UUIDv7, which sorts by time to the microsecond, in base 32."""
    ms, ns = divmod(time.time_ns(), 1000000)
    chance = os.urandom(13)
    # The version 7, the fraction of the ms, the variant 2, and 62 random bits.
    n = 7 << 16 | ns // 1000 * 4096 // 1000 << 4 | 2 << 2 | chance[12] & 3
    return "".join((
        _id_head(ms >> 10), _PAIRS[ms & 1023], _PAIRS[n >> 10],
        _PAIRS[n & 1023], chance[:12].translate(_DIGIT_OF_BYTE).decode()))


def id_time(id: str) -> int | None:
    """Returns the ms at which `id_make` has made the id, or None for other
    ids."""
    if not _MADE_ID.fullmatch(id):
        return None
    return int(id[:10].translate(_TO_BASE_32), 32)


def part_slot(id: str) -> int:
    """Returns the slot of an id, as Redis Cluster has it. The parts of a
    broadcast, ID@1 and so on, live where it lives."""
    return binascii.crc_hqx(id.partition("@")[0].encode(), 0) % 16384


# Each bit of a slot, and the bits in the last four characters of an id that
# change it alone: CRC-16 is linear. core/redis/part.c has the same.
_PATTERNS = (0x0158, 0x0AAD, 0x27B3, 0x11C4, 0x31FB, 0x22AA, 0x0881,
             0x27B7, 0x1104, 0x22C0, 0x0048, 0x088D, 0x23F3, 0x022E)


def _changes(patterns: tuple[int, ...]) -> list[int]:
    """Returns the sum of the patterns for each set of their bits."""
    table = [0]
    for pattern in patterns:
        table += [bits ^ pattern for bits in table]
    return table


_LOW, _HIGH = _changes(_PATTERNS[:7]), _changes(_PATTERNS[7:])
_END = "01234567pqrstuvw"


def id_text(v: Any) -> Any:
    """Returns the text of an id that is an integer or a UUID. Any other value
    stays as it is."""
    if type(v) is str:
        return v
    uuid = sys.modules.get("uuid")  # importing it is slow
    if isinstance(v, int) and not isinstance(v, bool) and v.bit_length() < 400:
        return "%d" % v
    return str(v) if uuid and isinstance(v, uuid.UUID) else v


def id_join(id: str, key: str) -> str:
    """Changes the end of a new id so that it has the slot of a unique key."""
    differ = part_slot(id[:-4] + "0000") ^ part_slot(unique_stored(key))
    bits = _LOW[differ & 127] ^ _HIGH[differ >> 7]
    return "".join((id[:-4], _END[bits >> 12], _END[bits >> 8 & 15],
                    _END[bits >> 4 & 15], _END[bits & 15]))


def customer_of(limit: str) -> str | None:
    """Returns the key of NAME/KEY up to its first @, or None without a key. It
    decides the part of a task: see lua/features/parts/customers.lua."""
    _, slash, key = limit.partition("/")
    return key.partition("@")[0] if slash else None


def id_make_for(customer: str) -> str:
    """Makes an id that lies in the part of the customer. With a "u", it would
    not count as an id that tells its time."""
    while "u" in (id := id_join(id_make(), customer)):
        pass
    return id


def id_for(id: str | int | UUID, key: str) -> str:
    """Returns your own id with five more characters, which put it into the part
    of `key`. In a group with parts, a task with limits needs such an id, or
    none. `key` is the key of its limits, such as "acme" for "tenant/acme". The
    same arguments always give the same id."""
    id = id_text(id)
    if not isinstance(id, str) or not _SHORT_ID.fullmatch(id):
        raise ValueError("id must be 1 to 123 of A-Za-z0-9_.:-")
    if not is_key(key):
        raise ValueError("key must be 1 to %d bytes of text" % KEY_BYTES_MAX)
    return id_join(id + "-0000", key.partition("@")[0])


def part_of_id(id: str, n: int) -> int:
    """Tells in which of n parts a task lives."""
    return part_slot(id) % n if n > 1 else 0


def release_of(worker: str) -> str | None:
    """The name of a worker that has a release ends with +RELEASE."""
    return worker.partition("+")[2] or None


def part_name(group: str, part: int) -> str:
    return group if part == 0 else "%s~%d" % (group[:124], part)


FUNCTION = re.compile(r"[A-Za-z0-9_.:/-]{1,128}")
GROUP = re.compile(r"[A-Za-z0-9_.-]{1,128}")
RELAY = "stint.outbox"  # the schedule in which workers of 0.3.0 relay an outbox


def random_digits(n_bytes: int = 6) -> str:
    """Returns a random number, by default one that Lua reads exactly. The
    module secrets would load random, which seeds itself in every fork."""
    return str(int.from_bytes(os.urandom(n_bytes), "big"))
