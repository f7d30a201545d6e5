# SPDX-License-Identifier: MIT
"""Keeps promises about disks and replicas, as client/lib/queue_check.c and
queue_confirm.c do. Refuses those that Redis's settings cannot keep."""
from __future__ import annotations

from . import _memory
from ._deadline import REPLY_S
from ._errors import Refused, error
from ._link import Link
from ._script import Failed


def _setting(link: Link, name: str) -> str:
    try:
        reply = link.caller.command("CONFIG", "GET", name)
    except Failed as why:
        if why.may_retry():
            raise why.as_error() from why.__cause__
        reply = {}
    if not isinstance(reply, dict):
        reply = dict(zip(reply[::2], reply[1::2]))
    for key, value in reply.items():
        if key in (name, name.encode()):
            return value.decode() if isinstance(value, bytes) else str(value)
    raise Refused({"durability": "Redis does not let us see its setting %s "
                                 "(CONFIG GET)" % name})


def durability_check(link: Link, level: int, replicas: int) -> None:
    if _memory.active:
        return
    if (replicas or level > 1) and link.is_cluster:
        raise Refused({"durability": "of a cluster it is not known here; the "
                                     "command line can do it"})
    if replicas and not hasattr(link.redis, "pipeline"):
        raise Refused({"durability": "replicas can be waited for only with "
                                     "a Redis client that has pipelines"})
    if level < 2:
        return
    value = _setting(link, "appendonly")
    if value != "yes":
        raise Refused({"durability": "Redis has no append-only file "
                                     "(appendonly %s)" % value})
    value = _setting(link, "appendfsync")
    if value != "always":
        raise Refused({"durability": "Redis does not sync each write "
                       "(appendfsync is %s, not always)" % value})
    if level == 3 and int(_setting(link, "min-replicas-to-write")) < 1:
        raise Refused({"durability": "Redis takes writes without replicas "
                                     "(min-replicas-to-write is 0)"})


def durability_wait(link: Link, replicas: int, group: str) -> None:
    """Waits until the replicas have the tasks. WAIT counts writes of its own
    connection only, so a write goes before it: replicas that have it have all
    earlier ones."""
    if not replicas or _memory.active:
        return
    ms = int(max(0.1, min(link.deadline.left(), REPLY_S)) * 700)
    try:
        both = link.redis.pipeline(transaction=False)
        both.execute_command("SET", link.caller.key(group) + ":written",
                             "1", "PX", "1000")
        both.execute_command("WAIT", replicas, ms)
        n = both.execute()[1]
    except Exception as why:
        raise error("UNKNOWN", "queued, but whether replicas have it is not "
                               "known: %s" % why) from why
    if n < replicas:
        raise error("UNKNOWN", "queued, but only %d of %d replicas have "
                               "confirmed it" % (n, replicas))
