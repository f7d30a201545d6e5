# SPDX-License-Identifier: MIT
"""The name that 0.2.0 has written into the pickles of stored dicts."""
from .values.stand_ins import Attributes

__all__ = ["Attributes"]
