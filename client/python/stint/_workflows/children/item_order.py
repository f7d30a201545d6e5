# SPDX-License-Identifier: MIT
"""Recognizes the items of a map in a replay, by a digest of each. They may come
in another order, as those of a set or of a query without ORDER BY do."""
from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Iterable

from ..._functions.signature import Arguments

_WIDTH = 8  # the characters of one digest


def digests_of(calls: Iterable[Arguments]) -> str:
    """Returns the digests of the encoded arguments, one after the other."""
    return base64.urlsafe_b64encode(b"".join(
        hashlib.sha256(json.dumps(one, sort_keys=True).encode()).digest()[:6]
        for one in calls)).decode()


def places_of(stored: str, now: str) -> list[int] | None:
    """Returns the place that each stored item has now, or None if the items are
    other ones."""
    places: dict[str, list[int]] = {}
    for at in reversed(range(0, len(now), _WIDTH)):
        places.setdefault(now[at:at + _WIDTH], []).append(at // _WIDTH)
    try:
        found = [places[stored[at:at + _WIDTH]].pop()
                 for at in range(0, len(stored), _WIDTH)]
    except LookupError:
        return None
    return found if len(stored) == len(now) else None
