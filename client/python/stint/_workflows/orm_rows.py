# SPDX-License-Identifier: MIT
"""The names that 0.2.0 has written into the pickles of stored rows."""
from .values.orm_rows import _load, _refresh, _save

__all__ = ["_load", "_refresh", "_save"]
