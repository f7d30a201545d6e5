# SPDX-License-Identifier: MIT
"""What a workflow gets for a value that cannot be brought back: a stand-in that
has the public data of that value. Any other use of it raises."""
from __future__ import annotations

import contextlib
import json
import re
from functools import partial
from types import ModuleType, SimpleNamespace
from typing import Any, NoReturn

from ..._base.error_copy import Headers, printed
from ..._base.generated import RESULT_BYTES_MAX
from ..._base.json import StandIn
from ..._base.stored_error import UNSTORED, class_of, headers_of, is_record
from ..._runs import outcome
from . import orm_rows

# A step may return a client or a user by accident.
_SECRET = ("(?i)(password|secret|api_?key|credentials?|auth|authorization|dsn|"
           "cookies?|headers)")
_OF_RESPONSE = ("status_code", "ok", "is_success", "is_error", "links",
                "reason", "reason_phrase")
# What raise_for_status of requests and of httpx reads besides.
_UNSTORED = {"url": UNSTORED % "url", "_request": UNSTORED % "request",
             "has_redirect_location": False}
_BODY_BYTES_MAX = RESULT_BYTES_MAX - 16384  # The rest is for its headers.
_TEXT_CHARS_MAX = 4096
# The fields for what bool and str have said, and for the path of the class.
_TRUTH, _TEXT, _CLASS = "_is_true", "_str", "_path"
_IS_EXACT = "_is_exact"  # Without a text, str raises. Older steps lack it.
_IS_UTF8 = "_is_utf8"  # The text of a response gives its bytes.


def _of_response(response: Any) -> dict[str, Any]:
    """Leaves out the URL, which may hold credentials."""
    own = vars(response)
    fields = {name: getattr(response, name) for name in _OF_RESPONSE
              if hasattr(type(response), name) or name in own}
    with contextlib.suppress(Exception):  # It may be a mock.
        fields["headers"] = headers_of(response)
    body = own.get("_content")  # Reading a stream could take any time.
    if type(body) is bytes and len(body) <= _BODY_BYTES_MAX and len(
            json.dumps(json.dumps(response.text))) <= _BODY_BYTES_MAX:
        fields["text"] = text = response.text
        fields[_IS_UTF8] = text.encode("utf-8", "replace") == body
        if not fields[_IS_UTF8] and 2 * len(body) + len(
                json.dumps(json.dumps(text))) <= _BODY_BYTES_MAX:
            fields["content"] = body
    return fields


def _is_secret(name: object) -> bool:
    return bool(re.search(_SECRET + "$", str(name)))


def fields_of(value: Any) -> dict[str, Any]:
    """Returns the fields that a stand-in may have. It loads no relation."""
    own = getattr(value, "__dict__", {})
    if isinstance(value, (type, ModuleType)):
        return {}
    if is_record(value):
        return dict(own["_data"])
    if type(own.get("status_code")) is int and "headers" in own:
        return _of_response(value)
    own = {**orm_rows.hidden_fields(value), **own}
    return {name: one for name, one in own.items() if isinstance(name, str)
            and name[:1] != "_" and not _is_secret(name)}


def _shows_secret(value: Any, text: str) -> bool:
    """That of an inner object is known by its name."""
    return not is_record(value) and (
        bool(re.search(_SECRET + "['\"]?[=:]", text))
        or any(one and _is_secret(name) and str(one) in text
               for name, one in vars(value).items()))


def answers_of(value: Any) -> dict[str, Any]:
    """Returns what bool and str say of a value. It asks no collection, because
    a query would load its rows, and keeps no text that shows credentials."""
    answers: dict[str, Any] = {_IS_EXACT: True}
    with contextlib.suppress(Exception):
        if not hasattr(type(value), "__len__") or is_record(value):
            answers[_TRUTH] = bool(value)
            text = str(value)
            if len(text) <= _TEXT_CHARS_MAX and not _shows_secret(value, text):
                answers[_TEXT] = outcome.clean(text, 4 * _TEXT_CHARS_MAX)
    return answers


class Lost(StandIn):
    def __init__(self, text: str, fields: dict[str, Any]) -> None:
        vars(self).update(fields, _text=text)

    def __repr__(self) -> str:
        return "<%s>" % vars(self)["_text"]

    def _refuse(self, *_: Any, **__: Any) -> NoReturn:
        raise outcome.final(TypeError(vars(self)["_text"]))

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):  # Python and libraries probe for these.
            raise AttributeError("%s: %s" % (name, vars(self).get("_text")))
        raise outcome.final(TypeError("%s: %s" % (name, vars(self)["_text"])))

    def __getitem__(self, name: Any) -> Any:
        return vars(self)[name] if type(name) is str and name in vars(
            self) else self._refuse()

    def __bool__(self) -> bool:
        return bool(self[_TRUTH])

    def __str__(self) -> str:
        if _IS_EXACT in vars(self):
            return str(self[_TEXT])
        return vars(self).get(_TEXT) or printed(
            "<%s>" % self[_CLASS].rpartition(".")[2], vars(self)["_text"])

    def __format__(self, spec: str) -> str:
        return format(str(self), spec)

    def _class(self) -> Any:
        return class_of(self[_CLASS], object) or self._refuse()

    __class__ = property(_class)  # isinstance asks for it, and so logging does.
    __call__ = __contains__ = __eq__ = __hash__ = _refuse
    __iter__ = __len__ = __setattr__ = _refuse
    __add__ = __ge__ = __gt__ = __le__ = __lt__ = __mul__ = __sub__ = _refuse


def lost(name: str, why: str, fields: dict[str, Any] | None = None) -> Lost:
    return Lost(
        "the value of step %s was not stored: it %s. Let the %s return plain "
        "data: the fields that the workflow needs, a list, or the id of a row. "
        "A requeue with --from-step %s runs it again, and so repeats its effect"
        % (name, why, "mock" if "Mock, " in why else "step", name),
        fields or {})


def _with_methods(path: str, response: dict[str, Any]) -> dict[str, Any]:
    more: dict[str, Any] = {"headers": Headers(response["headers"])}
    if "text" in response:
        more["json"] = partial(json.loads, response["text"])
    if response.get(_IS_UTF8):
        more["content"] = response["text"].encode()
    same = SimpleNamespace(**{**_UNSTORED, **response, **more})
    if 200 <= response["status_code"] < 300:
        more["raise_for_status"] = lambda: same  # That of httpx is chained.
    elif own := getattr(class_of(path, object), "raise_for_status", None):
        more["raise_for_status"] = partial(own, same)
    return {**response, **more}


def with_fields(name: str, path: str, fields: dict[str, Any]) -> Lost:
    if type(fields.get("status_code")) is int and "headers" in fields:
        fields = _with_methods(path, fields)
    names = [one for one in fields if one[:1] != "_"]
    return lost(name, "holds a %s, of which the workflow can only read %.200s"
                % (path.rpartition(".")[2], ", ".join(names)),
                {**fields, _CLASS: path})


def unknown(name: str, path: str, fields: dict[str, Any]) -> Lost:
    return Lost("step %s has returned a %s, and this process has not loaded "
                "that class. Import it at the top of the module, and keep its "
                "name while workflows are under way" % (name, path), fields)


# ---- Dicts whose keys are attributes ----------------------------------------


class Attributes(dict[str, Any]):
    """Stands for a dict such as an object of Stripe before its version 15."""

    def __getattr__(self, name: str) -> Any:
        if name not in self:
            raise AttributeError(name)
        return self[name]


def has_attributes(value: Any) -> bool:
    if isinstance(value, dict):
        return hasattr(type(value), "__getattr__") or any(
            map(has_attributes, value.values()))
    return isinstance(value, (list, tuple)) and any(map(has_attributes, value))


def with_attributes(value: Any) -> Any:
    if type(value) is dict:
        return Attributes({key: with_attributes(one)
                           for key, one in value.items()})
    return list(map(with_attributes, value)) if type(value) is list else value
