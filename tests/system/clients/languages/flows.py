# SPDX-License-Identifier: MIT
"""What drive.py runs in Python. flows.mjs and main.go have the same."""

import datetime
import pathlib
import time
from typing import Any

from stint import task


@task
def hang() -> None:
    pathlib.Path("trip").write_text("hang\n")
    while True:
        time.sleep(0.05)


@task(name="python.bytes")
def same_bytes(value: bytes) -> tuple[str, bytes]:
    return value.hex(), value


@task(name="python.duration")
def same_duration(value: datetime.timedelta) -> tuple[int, datetime.timedelta]:
    return value // datetime.timedelta(microseconds=1), value


@task(name="python.integer")
def same_integer(value: Any) -> tuple[str, Any]:
    return str(value), value


@task(name="python.float")
def same_float(value: Any) -> tuple[str, Any]:
    return repr(value).replace("+", ""), value
