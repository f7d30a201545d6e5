# SPDX-License-Identifier: MIT
"""Moves messages from Celery's lists in Redis to Stint. They are there from
before the switch, or come from senders that lack the setting.

A message first goes to a list of our own in one step, so that no worker of
Celery gets it too. It leaves that list when Stint has it. Any number of workers
may do this at once or die meanwhile, since a message is queued only once."""
from __future__ import annotations

import logging
import time
from collections.abc import Callable
from typing import Any

from kombu.exceptions import EncodeError
from kombu.utils import json as kombu_json

from .. import Refused
from . import _message

STEP = 100    # messages at a time
TURN_S = 0.5  # then commands get their turn
WATCH_S = 4.0  # between looks for messages that nobody takes

#: Tells if the run of a message has to drop it.
IsRevoked = Callable[[_message.Message], bool]

_log = logging.getLogger("stint.celery")


def _queue(channel: Any, queue: str, text: bytes,
           is_revoked: IsRevoked) -> None:
    try:
        message = _message.upgraded(kombu_json.loads(text))
        if not _message.is_task(message):
            raise ValueError("it is not a task of Celery")
        if is_revoked(message):
            message["properties"]["stint_revoked"] = True
        channel.send(queue, message)
    except (AttributeError, EncodeError, KeyError, TypeError,
            ValueError) as why:
        if isinstance(why, Refused) and why.code not in ("INVALID", "EXISTS"):
            raise  # as at a full limit: it can be queued later
        key = channel.broker.key("refused", queue)
        channel.broker.redis.lpush(key, text)
        _log.error("A message of the queue %s is left in the list %s: %s",
                   queue, key, why)


def _step(channel: Any, queue: str, is_revoked: IsRevoked) -> int:
    redis, moving = channel.broker.redis, channel.broker.key("moving", queue)
    lists = [channel.broker.prefix + channel._q_for_pri(queue, priority)
             for priority in channel.priority_steps]
    with redis.pipeline(transaction=False) as pipe:
        for key in (moving, *lists):
            pipe.llen(key)
        left, *lengths = pipe.execute()
        source, length = next(
            (one for one in zip(lists, lengths) if one[1]), (None, 0))
        if not left and not length:
            return 0
        for _ in range(0 if left else min(length, STEP)):
            pipe.rpoplpush(source, moving)
        texts = pipe.lrange(moving, -STEP, -1).execute()[-1]
    for text in reversed(texts):
        _queue(channel, queue, text, is_revoked)
        redis.lrem(moving, -1, text)
    return len(texts)


def remind(channel: Any, queues: list[str]) -> None:
    """Logs the lists of refused messages that are not empty."""
    for key in (channel.broker.key("refused", queue) for queue in queues):
        if length := channel.broker.redis.llen(key):
            _log.warning("The list %s has messages that Stint could not take: "
                         "%d", key, length)


class Watch:
    """Tells `doctor` of the lists whose oldest message nobody has taken since
    the last look."""

    def __init__(self) -> None:
        self._oldest: dict[str, bytes] = {}  # by the list

    def look(self, channel: Any, unmoved: list[str], moved: list[str]) -> None:
        broker, before = channel.broker, self._oldest
        lists = {broker.prefix + channel._q_for_pri(queue, priority):
                 (broker.prefix + queue, "the application does not send that "
                  "queue to Stint")
                 for queue in unmoved for priority in channel.priority_steps}
        for key in (broker.key("refused", queue) for queue in moved):
            lists[key] = key, "it has refused them"
        self._oldest = {key: text for key in lists
                        if (text := broker.redis.lindex(key, -1))}
        link = broker.client._link
        for name, why in {lists[key] for key, text in self._oldest.items()
                          if before.get(key) == text}:
            with link.deadline.call():
                link.call("fleet_notice", None, "raise", "celery", name,
                          round(3000 * WATCH_S), why)


def move(channel: Any, queues: list[str], is_revoked: IsRevoked) -> bool:
    """Moves messages for a while. Returns True if more may be left."""
    until = time.monotonic() + TURN_S
    while queues and time.monotonic() < until:
        queues = [queue for queue in queues
                  if _step(channel, queue, is_revoked)]
    return bool(queues)
