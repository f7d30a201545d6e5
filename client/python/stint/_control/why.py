# SPDX-License-Identifier: MIT
"""Says why a task does not run. The script why writes the sentences. This
module makes the calls that it asks for, and adds the errors, which may be
encrypted."""
from __future__ import annotations

from typing import Any

from .._base.errors import Error, NotFound, Unreachable
from .._connection import testing_switch
from .._connection.routing import Link
from .status import error_read


def inquire(link: Link, part: str, id: str, wanted: str,
            *more: str) -> list[Any]:
    """Returns the answer of the script to `wanted`, which is text or first."""
    ref = "%s/%s" % (part, id)
    reply = link.call("why", part, ref, wanted, "", *more)
    while reply[1] == "NEXT":
        verb, to, args = reply[2:]
        try:
            reply = link.call(verb, to or None, *args)
        except Error as why:
            if to == part or not (to or isinstance(why, Unreachable)):
                raise
            reply = link.call("why", part, ref, wanted, args[-1], "away")
    if reply[1] != wanted.upper():
        raise Error("Stint's functions in Redis give no reasons: run stint "
                    "library load", "PROTOCOL")
    return reply[2:]


def explain(link: Link, part: str, id: str) -> dict[str, Any]:
    test = testing_switch.active
    try:
        status, ahead, ended, pieces = inquire(
            link, part, id, "text",
            *(("only", test._functions()) if test else ()))
    except NotFound:
        raise NotFound("there is no task %.128s" % id) from None
    sentences, said = [], ""
    for text, need, payload in pieces:
        error = error_read(payload)
        if not payload:
            sentences.append(text)
        elif need == "MUST" or error not in said:
            said = error if need == "MUST" else said
            stop = "" if error.endswith(tuple(".!?\n")) else "."
            sentences.append(text + (error and ": " + error) + stop)
    about_s = round(int(ahead) * 60 / int(ended), 1) if ended else None
    return {"id": id, "status": status, "reason": " ".join(sentences),
            "ahead": int(ahead) if ahead else None, "about_s": about_s}
