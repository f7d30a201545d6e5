# SPDX-License-Identifier: MIT
"""The functions whose tasks memory.py measures."""

import stint

# An error that comes from within a library has about so many.
TRACEBACK_FRAMES = 10


def request(frames: int) -> None:
    """Calls itself from two lines, as Python would fold equal frames."""
    if frames == 1:
        raise ConnectionError("the payment service answered 503")
    if frames % 2:
        request(frames - 1)
    else:
        request(frames - 1)


@stint.task(name="succeed")
def succeed(_text: str) -> dict[str, object]:
    return {"order": 123456, "state": "sent"}


@stint.task(name="fail")
def fail(_text: str) -> None:
    request(TRACEBACK_FRAMES - 1)
