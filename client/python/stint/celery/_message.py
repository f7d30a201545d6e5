# SPDX-License-Identifier: MIT
"""Turns a message of Celery into the arguments of a task, and back.

A message is a dict as kombu's virtual channels have it, with its body not in
base64. If the body is JSON, the task's `args` and `vars` are Celery's, so that
people can read, search and edit them. All the rest is a text of JSON in the
variable ENVELOPE. Any other body is in there too, and only a worker decodes it,
with the serializers that the application accepts. A body that is too big for a
task is kept by _bodies.py.

If the sender has given an argsrepr or kwargsrepr, the body is in ENVELOPE too,
and the task shows those texts. The broker then hides ENVELOPE
(broker/http/hide.c)."""
from __future__ import annotations

import base64
import json
import zlib
from datetime import UTC, datetime
from typing import Any

from kombu.utils import json as kombu_json

from celery.app.task import Context
from celery.utils.time import maybe_iso8601, maybe_make_aware

Message = dict[str, Any]
Arguments = tuple[list[Any], dict[str, Any]]

ENVELOPE = "__celery__"
KWARGSREPR = "__celery_kwargs__"
#: A property of a message whose sender has given an argsrepr or kwargsrepr.
HAS_REPR = "stint_repr"
_REPR_CHARS_MAX = 1024
_JSON = {"content-type": "application/json", "content-encoding": "utf-8"}
# Most messages have these, so they are not stored.
_USUAL_HEADERS = {
    **dict.fromkeys(("shadow", "eta", "expires", "group", "group_index",
                     "parent_id", "stamped_headers")),
    "lang": "py", "retries": 0, "timelimit": [None, None]}
_USUAL_CANVAS = dict.fromkeys(("callbacks", "errbacks", "chain", "chord"))


def is_task(message: Message) -> bool:
    """Tells a task from a reply, an event or a command."""
    return "task" in message["headers"] and "id" in message["headers"]


def upgraded(message: Message) -> Message:
    """Turns a task of Celery's protocol 1 in JSON into one of protocol 2, and
    returns any other message as it is."""
    properties = message["properties"]
    if (is_task(message) or "correlation_id" not in properties
            or message["content-type"] != _JSON["content-type"]):
        return message
    try:
        body = message["body"]
        fields = json.loads(base64.b64decode(body) if properties.get(
            "body_encoding") == "base64" else body)
        if "task" not in fields or fields["id"] != properties["correlation_id"]:
            return message
        call = [fields.pop("args"), fields.pop("kwargs"),
                {key: fields.pop(key, None) for key in _USUAL_CANVAS}]
    except (KeyError, TypeError, ValueError):
        return message
    fields.setdefault("group", fields.get("taskset"))
    properties.pop("body_encoding", None)
    return {**message, "body": json.dumps(call),
            "headers": {**fields, **message["headers"]}}


def eta_of(message: Message, app: Any) -> datetime | None:
    """Returns the message's eta if that lies ahead."""
    text = message["headers"].get("eta")
    if not text:
        return None
    eta: datetime = maybe_make_aware(maybe_iso8601(text), app.conf.timezone)
    return eta if eta > datetime.now(UTC) else None


def _unusual(values: dict[str, Any], usual: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in values.items()
            if key not in usual or value != usual[key]}


def _envelope(message: Message, **more: Any) -> str:
    text: str = kombu_json.dumps(
        {"headers": _unusual(message["headers"], _USUAL_HEADERS),
         "properties": message["properties"], **more}, separators=(",", ":"))
    return text


def is_concealed(message: Message) -> bool:
    """Tells if the task, or one in its canvas, has a repr of the sender's."""
    body, option = message["body"], 'argsrepr":'
    return bool(message["properties"].get(HAS_REPR)) or (
        option if isinstance(body, str) else option.encode()) in body


def _packed(message: Message, **more: Any) -> Arguments:
    envelope = {ENVELOPE: _envelope(
        message, **more, content={key: message[key] for key in _JSON})}
    if not is_concealed(message):
        return [], envelope
    args, kwargs = (str(message["headers"].get(name))[:_REPR_CHARS_MAX]
                    for name in ("argsrepr", "kwargsrepr"))
    return [args], {KWARGSREPR: kwargs, **envelope}


def readable(message: Message) -> Arguments | None:
    """Returns None unless the body is plain JSON."""
    if (message["content-type"] != _JSON["content-type"]
            or message["headers"].get("compression")):
        return None
    try:
        args, kwargs, canvas = json.loads(message["body"])
        if not isinstance(args, list) or ENVELOPE in kwargs.keys():
            return None
        canvas = json.dumps(_unusual(canvas or {}, _USUAL_CANVAS))
    except (AttributeError, TypeError, ValueError):
        return None
    return args, {**kwargs, ENVELOPE: _envelope(message, canvas=canvas)}


def compressed_body(message: Message) -> bytes:
    body = message["body"]
    return zlib.compress(body.encode() if isinstance(body, str) else body)


def opaque(message: Message) -> Arguments:
    """Works for any body, and compresses it."""
    return _packed(
        message, body=base64.b64encode(compressed_body(message)).decode())


def without_body(message: Message, stored: Any) -> Arguments:
    """`stored` says where the body is. message_of returns it under that key."""
    return _packed(message, stored=stored)


def context_of(message: Message) -> Any:
    """Returns what a result backend needs to know of a task that does not run.
    Only plain JSON is decoded, so with another body its chord is missing."""
    canvas = json.loads(message["body"])[2] if readable(message) else None
    return Context({**message["headers"], **(canvas or {}),
                    "reply_to": message["properties"].get("reply_to"),
                    "correlation_id": message["headers"]["id"]})


def _made_up(task: dict[str, Any], name: str) -> dict[str, Any]:
    """Returns an envelope for a task that was not queued through Celery."""
    return {"headers": {"task": name, "id": task["id"], "root_id": task["id"]},
            "properties": {"priority": 0, "delivery_info": {
                "exchange": "", "routing_key": task["group_name"]}},
            "canvas": "{}"}


def message_of(task: dict[str, Any], name: str | None = None) -> Message:
    """Returns the message of a task, as a run or task_status has the task.
    `name` is Celery's name of its function."""
    kwargs = dict(task["vars"])
    text = kwargs.pop(ENVELOPE, None)
    if text is None:
        envelope = _made_up(task, name or task["function"])
    else:  # kombu's is slower, and needed only for values such as dates
        envelope = (kombu_json if '"__type__"' in text else json).loads(text)
    message = {"headers": {**_USUAL_HEADERS, **envelope["headers"]},
               "properties": envelope["properties"]}
    if "stored" in envelope:
        return {**message, **envelope["content"], "body": None,
                "stored": envelope["stored"]}
    if "body" in envelope:
        return {**message, **envelope["content"],
                "body": zlib.decompress(base64.b64decode(envelope["body"]))}
    canvas = _USUAL_CANVAS
    if envelope["canvas"] != "{}":
        canvas = {**canvas, **json.loads(envelope["canvas"])}
    return {**message, **_JSON,
            "body": json.dumps([task["args"], kwargs, canvas]).encode()}
