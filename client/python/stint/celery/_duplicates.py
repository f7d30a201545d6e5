# SPDX-License-Identifier: MIT
"""Tells the result backend of calls that never run, because another call has
their unique key. Otherwise `get` and chords would wait for ever.

With on_duplicate="replace", Redis does not say which call a new one has
replaced. So each call joins a list for its key, and the call that runs revokes
those before it."""
from __future__ import annotations

import json
from typing import Any

from celery.app.task import Context

from . import _message, _names
from ._broker import Broker
from ._message import Message

CALLS_MAX, CALLS_S = 10_000, 14 * 86400  # of such a list
_LIST = "stint_calls"  # the property of a message that names its list


def _is_awaited(message: Message) -> bool:
    headers = message["headers"]
    return bool(headers.get("group") or not headers.get("ignore_result"))


def tell_kept(backend: Any, message: Message, owner: str) -> None:
    """The task `owner` was kept in place of this message."""
    if _is_awaited(message):
        context = _message.context_of(message)
        backend.mark_as_revoked(context.id, "a duplicate of %s" % owner,
                                request=context)


def join(broker: Broker, message: Message, group: str, key: object) -> None:
    """Call this before you queue a message that may replace another."""
    name = message["properties"][_LIST] = _names.digest("%s/%s" % (group, key))
    context, calls = _message.context_of(message), broker.key("calls", name)
    call = {field: getattr(context, field)
            for field in ("id", "group", "group_index", "chord")}
    broker.redis.pipeline().rpush(
        calls, json.dumps([call, _is_awaited(message)])).ltrim(
        calls, -CALLS_MAX, -1).expire(calls, CALLS_S).execute()


def tell_replaced(broker: Broker, backend: Any, message: Message) -> None:
    """Revokes the calls that this message has replaced."""
    if _LIST not in message["properties"]:
        return
    calls = broker.key("calls", message["properties"][_LIST])
    own, texts = message["headers"]["id"], broker.redis.lrange(calls, 0, -1)
    entries = [json.loads(text) for text in texts]
    # kombu may have sent the message several times.
    end = max((n + 1 for n, (call, _) in enumerate(entries)
               if call["id"] == own), default=0)
    for text, (call, is_awaited) in zip(texts[:end], entries):
        if is_awaited and call["id"] != own:
            backend.mark_as_revoked(call["id"], "replaced by %s" % own,
                                    request=Context(call))
        broker.redis.lrem(calls, 1, text)
