# SPDX-License-Identifier: MIT
"""Says who makes a change, for the audit log."""
from __future__ import annotations

import contextlib
import socket


def who() -> tuple[str, str, str]:
    """Returns the method, the user and the address of an entry."""
    import getpass  # few processes need it
    user = "unknown"
    with contextlib.suppress(KeyError, OSError, ImportError):
        user = getpass.getuser()
    return "Python", user, socket.gethostname()
