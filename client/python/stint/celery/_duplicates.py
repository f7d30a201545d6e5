# SPDX-License-Identifier: MIT
"""Tells the result backend of calls that never run, because another call has
their unique key. Otherwise `get` and chords would wait for ever.

With on_duplicate="replace", Redis does not say which call a new one has
replaced. So each call joins a list for its key, and the call that runs revokes
those before it."""
from __future__ import annotations

import json
from typing import Any

from celery import states
from celery.app.task import Context
from celery.exceptions import TaskRevokedError

from . import _message, _names
from ._broker import Broker
from ._message import Message

CALLS_MAX, CALLS_S = 10_000, 14 * 86400  # of such a list
_LIST = "stint_calls"  # the property of a message that names its list


def revoke_with_chain(backend: Any, context: Any, why: str) -> None:
    """Celery's mark_as_revoked leaves the next steps of a chain PENDING, and so
    the chord that the chain may be a part of."""
    backend.mark_as_failure(context.id, TaskRevokedError(why), request=context,
                            call_errbacks=False, state=states.REVOKED)


def _is_awaited(context: Any) -> bool:
    return bool(context.group or context.chain or not context.ignore_result)


def tell_kept(backend: Any, message: Message, owner: str) -> None:
    """The task `owner` was kept in place of this message."""
    context = _message.context_of(message)
    if _is_awaited(context):
        revoke_with_chain(backend, context, "a duplicate of %s" % owner)


def join(broker: Broker, message: Message, group: str, key: object) -> None:
    """Call this before you queue a message that may replace another."""
    name = message["properties"][_LIST] = _names.digest("%s/%s" % (group, key))
    context, calls = _message.context_of(message), broker.key("calls", name)
    call = {field: getattr(context, field)
            for field in ("id", "group", "group_index", "chord", "chain")}
    broker.redis.pipeline().rpush(
        calls, json.dumps([call, _is_awaited(context)])).ltrim(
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
            revoke_with_chain(backend, Context(call), "replaced by %s" % own)
        broker.redis.lrem(calls, 1, text)
