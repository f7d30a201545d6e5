# SPDX-License-Identifier: MIT
"""Reads settings that may be strings, as those of an ini file or of the
environment are."""
from __future__ import annotations

import json
from typing import Any

from celery.exceptions import ImproperlyConfigured

_FLAGS = {"": None, "none": None,
          **dict.fromkeys(("true", "yes", "on", "1"), True),
          **dict.fromkeys(("false", "no", "off", "0"), False)}


def flag_of(app: Any, name: str) -> bool | None:
    """Returns None if the setting is not set. Raises ImproperlyConfigured."""
    value = app.conf.get(name)
    if not isinstance(value, str):
        return None if value is None else bool(value)
    try:
        return _FLAGS[value.strip().lower()]
    except KeyError:
        raise ImproperlyConfigured(
            "%s must be true or false, and not %r" % (name, value)) from None


def names_in(value: Any) -> list[str] | None:
    """Takes a list, its JSON, or names with commas between them. Returns None
    for anything else."""
    if isinstance(value, str) and value.lstrip().startswith("["):
        try:
            value = json.loads(value)
        except ValueError:
            return None
    elif isinstance(value, str):
        value = [name.strip() for name in value.split(",") if name.strip()]
    if (isinstance(value, (list, tuple, set, frozenset))
            and all(isinstance(name, str) for name in value)):
        return list(value)
    return None
