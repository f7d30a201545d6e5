# SPDX-License-Identifier: MIT
"""While a test of stint.testing() is `active`, all clients of the process call
it instead of Redis."""
from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .._base.errors import Error

if TYPE_CHECKING:
    from .._testing.testing import Testing

active: Testing | None = None


class Nowhere:
    """The connection of a client that is for tests only."""

    def execute_command(self, *_: Any) -> Any:
        raise Error("this client works only within stint.testing(): it was "
                    "made there, or for the URL memory:", "STATE")
