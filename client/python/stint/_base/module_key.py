# SPDX-License-Identifier: MIT
"""`delay` passes the module of its function among a task's options, although it
is no option that users can name."""
from __future__ import annotations

from collections.abc import Mapping
from typing import Any

MODULE = "_module"


def without_module(options: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in options.items() if name != MODULE}
