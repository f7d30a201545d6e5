# SPDX-License-Identifier: MIT
"""Keeps the body of a message that is too big for a task, in Celery's Redis.
With STINT_KEY_FILE it is encrypted, as the arguments of a task are.

    body:NAME      the compressed body. The task's envelope has the NAME
    bodies:GROUP   "NAME ID" of each body and its task, by when it was checked
A body is written before its task is queued. A worker of the group deletes it
when the task has completed or is gone."""
from __future__ import annotations

import base64
import json
import zlib
from typing import Any

from kombu.exceptions import DecodeError

from .. import NotFound
from .._queueing.encryption import keys_load, unseal
from . import _message, _names
from ._broker import Broker
from ._message import Message

PIECE_BYTES = 1 << 20  # that are encrypted together
CHECK_S = 120          # between two checks of a body, and before the first
STEP = 100             # bodies that one sweep checks


def _sealed(name: str, data: bytes) -> bytes | None:
    keys = keys_load()
    return None if keys is None else "\n".join(
        keys.seal("body %s %d" % (name, n), name, json.dumps(
            {"data": base64.b64encode(data[at:at + PIECE_BYTES]).decode()}))
        for n, at in enumerate(range(0, len(data), PIECE_BYTES))).encode()


def _unsealed(name: str, text: bytes) -> bytes:
    pieces = [unseal(piece, "body %s %d" % (name, n))
              for n, piece in enumerate(text.decode().split("\n"))]
    for piece in pieces:
        if "locked" in piece:
            raise DecodeError("its arguments are " + piece["locked"])
    return b"".join(base64.b64decode(piece["data"]) for piece in pieces)


def queue(broker: Broker, function: str, message: Message,
          **options: Any) -> None:
    """Stores the body, and queues a task that names it."""
    redis, id, group = broker.redis, options["id"], options["group"]
    name = _names.digest(repr((group, id,
                               message["properties"]["delivery_tag"])))
    data = _message.compressed_body(message)
    sealed = _sealed(name, data)
    index, now = broker.key("bodies", group), redis.time()[0]
    redis.pipeline().set(broker.key("body", name), sealed or data).zadd(
        index, {"%s %s" % (name, id): now}).execute()
    owner = broker.client.queue_task(
        function, *_message.without_body(message, [name, sealed is not None]),
        **options)
    if owner != id:  # the task with its unique key may have taken the body
        redis.pipeline().zrem(index, "%s %s" % (name, id)).zadd(
            index, {"%s %s" % (name, owner): now}).execute()


def fetch(broker: Broker, message: Message) -> None:
    """Gives the message its body, if that is kept here. Raises DecodeError."""
    if "stored" not in message:
        return
    name, is_sealed = message["stored"]
    data = broker.redis.get(broker.key("body", name))
    if data is None:
        raise DecodeError("its arguments are gone, because those over 1 MiB "
                          "are kept only until the task has completed")
    message["body"] = zlib.decompress(_unsealed(name, data) if is_sealed
                                      else data)
    del message["stored"]


def _is_needed(broker: Broker, group: str, id: str) -> bool:
    try:
        return bool(broker.client.task_status(id, group=group)["status"]
                    != "COMPLETED")
    except NotFound:
        return False


def sweep(broker: Broker, group: str, now: int) -> None:
    """Deletes some of the bodies that no task needs."""
    redis, index = broker.redis, broker.key("bodies", group)
    for entry in redis.zrangebyscore(index, 0, now - CHECK_S, 0, STEP):
        name, id = entry.decode().split(" ")
        if _is_needed(broker, group, id):
            redis.zadd(index, {entry: now}, xx=True)
        else:
            redis.pipeline().unlink(broker.key("body", name)).zrem(
                index, entry).execute()
