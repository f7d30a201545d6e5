# SPDX-License-Identifier: MIT
"""Keeps promises about disks and replicas, as client/lib/queue/queue_check.c
and queue_confirm.c do. Refuses those that Redis's settings cannot keep."""
from __future__ import annotations

import os
from typing import Any

from .._base.errors import Refused, error
from .._connection import testing_switch
from .._connection.deadline import REPLY_S
from .._connection.routing import Link
from .._connection.scripts import Failed, text_of


def _refuse(text: str) -> Refused:
    return Refused({"durability": text})


def _ask(link: Link, *words: str) -> Any:
    """Returns {} if Redis lacks the command, or the user the right to it."""
    try:
        return link.caller.command(*words)
    except Failed as why:
        if why.may_retry():
            raise why.as_error() from why.__cause__
        return {}


def _file_check(link: Link) -> None:
    """Refuses what INFO shows to be wrong, as core/redis/info.c reads it."""
    info = text_of(_ask(link, "INFO", "persistence"))
    if not isinstance(info, dict):
        info = dict(line.partition(":")[::2] for line in info.splitlines())
    lines = {"%s:%s" % item for item in info.items()}
    if "aof_enabled:0" in lines:
        raise _refuse("Redis has no append-only file (appendonly no)")
    if "aof_last_bgrewrite_status:err" in lines and lines & {
            "aof_rewrite_in_progress:1", "aof_rewrite_scheduled:1"}:
        raise _refuse("Redis's append-only file waits for a rewrite that has "
                      "failed")


def _setting(link: Link, level: int, name: str) -> str | None:
    """Reads a setting that the level needs. Returns None if Redis hides it and
    server_durability states that level."""
    reply = _ask(link, "CONFIG", "GET", name)
    if not isinstance(reply, dict):
        reply = dict(zip(reply[::2], reply[1::2]))
    for key, value in reply.items():
        if key in (name, name.encode()):
            return str(text_of(value))
    stated = (link.url.own.get("server_durability") if link.url
              else os.environ.get("STINT_SERVER_DURABILITY"))
    if stated not in ("0", "1", "2", "3"):
        raise _refuse("Redis does not let us see its setting %s (CONFIG GET); "
                      "state its level by server_durability in the URL" % name)
    if int(stated) < level:
        raise _refuse("server_durability states that Redis keeps only level "
                      + stated)
    return None


def durability_check(link: Link, level: int, replicas: int) -> None:
    if testing_switch.active:
        return
    if (replicas or level > 1) and link.is_cluster:
        raise Refused({"durability": "this client cannot check that level "
                                     "on a cluster; queue the task with the "
                                     "command line"})
    if replicas and not hasattr(link.redis, "pipeline"):
        raise Refused({"durability": "replicas can be waited for only with "
                                     "a Redis client that has pipelines"})
    if level < 2:
        return
    _file_check(link)
    value = _setting(link, 2, "appendonly")
    if value not in (None, "yes"):
        raise _refuse("Redis has no append-only file (appendonly %s)" % value)
    value = _setting(link, 2, "appendfsync")
    if value not in (None, "always"):
        raise _refuse("Redis does not sync each write (appendfsync is %s, not "
                      "always)" % value)
    if level == 3 and _setting(link, 3, "min-replicas-to-write") == "0":
        raise _refuse("Redis takes writes without replicas "
                      "(min-replicas-to-write is 0)")


def durability_wait(link: Link, replicas: int, group: str) -> None:
    """Waits until the replicas have the tasks. WAIT counts writes of its own
    connection only, so a write goes before it: replicas that have it have all
    earlier ones."""
    if not replicas or testing_switch.active:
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
