# SPDX-License-Identifier: MIT
"""Requeues parents before their children, as client/lib/requeue.c does."""
from __future__ import annotations

import json
import secrets
from collections.abc import Iterable

from ._link import Link
from ._parents import deliver
from ._script import Failed


def parents_read(link: Link, part: str, id: str) -> list[str]:
    """Returns PART/ID of the parents of a task."""
    record, text = link.call("task_status", part, "1", id)[1:3]
    if " parents=" not in record:
        return []
    own = part.partition("~")[0]
    names = json.loads(text.partition(" ")[2] or "{}").get("depends_on", [])
    refs = [name.split("/") if "/" in name else [own, name] for name in names]
    for group in {ref[0] for ref in refs}:
        link.refresh(group)
    return ["%s/%s" % (link.route(*ref), ref[1]) for ref in refs]


def requeue_all(link: Link, refs: Iterable[str], reset: bool) -> list[Failed]:
    """Requeues each PART/ID, all with one mark. Returns the refusals."""
    mark, refusals = str(secrets.randbits(48)), []
    stack = list(refs)[::-1]
    left = set(stack)
    parents: dict[str, list[str]] = {}
    while stack:
        ref = stack.pop()
        part, id = ref.split("/")
        if ref not in parents:
            parents[ref] = parents_read(link, part, id)
            stack += [ref, *(p for p in parents[ref]
                             if p in left and p not in parents)]
        elif ref in left:
            left.remove(ref)
            try:
                if "MORE" in link.caller.call(
                        "requeue_task", part, id, "1" if reset else "0", mark,
                        "requeued", *parents[ref]):
                    deliver(link, part)
            except Failed as why:
                if why.code not in ("NOTFOUND", "STATE", "EXISTS"):
                    raise why.as_error() from why.__cause__
                refusals.append(why)
    return refusals
