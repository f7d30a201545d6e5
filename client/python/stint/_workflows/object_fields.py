# SPDX-License-Identifier: MIT
"""Tells which attributes of an object may be the state of a workflow, and not
that of a client. It calls no code of the object. Only warnings depend on it."""
from __future__ import annotations

import os
import re
import sys
from datetime import date
from decimal import Decimal
from enum import Enum
from itertools import islice
from types import FrameType, SimpleNamespace
from typing import Any
from uuid import UUID

_FIELDS_MAX = 200
_STANDARD = os.path.join(sys.base_prefix, "lib")  # has Python's own modules
_DATA = (str, int, float, dict, list, tuple, set, Decimal, date, Enum, UUID)
# A client fetches these again when it lacks them.
_CACHED = re.compile("cache|^(access_)?token($|_expir)|^_.*(token$|expir)")


def is_own(kind: type, caller: FrameType) -> bool:
    """Tells whether a class is of the caller's application."""
    home, module = str(kind.__module__), str(caller.f_globals.get("__name__"))
    if kind is SimpleNamespace or home.split(".")[0] == module.split(".")[0]:
        return True
    file = getattr(sys.modules.get(home), "__file__", None)
    return (isinstance(file, str) and "-packages/" not in file
            and not file.startswith(_STANDARD)
            and not home.startswith("stint."))


def data_of(value: object, *, with_private: bool,
            kinds: tuple[type, ...] = _DATA) -> list[Any]:
    """Returns the attributes of these kinds. It leaves out those behind
    a descriptor, which may only load or cache."""
    try:
        fields = list(islice(
            object.__getattribute__(value, "__dict__").items(), _FIELDS_MAX))
    except Exception:  # A proxy may hide them.
        return []
    return [one for name, one in fields
            if issubclass(type(one), kinds)
            and (with_private or str(name)[:1] != "_")
            and not _CACHED.search(str(name))
            and not any(hasattr(type(vars(kind).get(name)), "__get__")
                        for kind in type(value).__mro__)]
