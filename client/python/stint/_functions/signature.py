# SPDX-License-Identifier: MIT
"""Checks a call against a function's parameters, and converts its arguments and
its result by their annotations."""
from __future__ import annotations

import functools
import inspect
import os
import sys
import types
from annotationlib import Format
from collections.abc import Callable, Mapping, Sequence
from inspect import Parameter
from typing import Any

from .._base import json as _json, stored_error
from .._base.errors import Refused
from .._base.json import Unfit
from .typed_values import Codec, hints_of

Arguments = tuple[list[Any], dict[str, Any]]
_Convert = Callable[[Parameter, Any], Any]
_MANY = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)
_SHAPES_MAX = 16
_CODECS_KEPT = 1000
_PLAIN = Codec()
_is_typed: bool | None = None  # as `configure` has set it


class WrongCall(Refused, TypeError):
    """The arguments do not fit the function. Nothing was queued."""


def types_choose(is_typed: bool) -> None:
    """It has no effect on signatures that exist."""
    global _is_typed
    _is_typed = is_typed
    _result_codecs.clear()


def _uses_types() -> bool:
    if _is_typed is None:
        return os.environ.get("STINT_TYPES") != "no"
    return _is_typed


def _codec(annotation: Any, names: dict[str, Any]) -> Codec:
    """An annotation that cannot be read counts as none."""
    if annotation is Parameter.empty or not _uses_types():
        return Codec()
    try:
        holder = types.SimpleNamespace(__annotations__={"it": annotation})
        unknown: dict[str, Any] = {}
        return Codec(hints_of(holder, unknown, names)["it"], unknown)
    except Exception:
        return Codec()


def _are_json(*values: Any) -> bool:
    try:
        for value in values:
            if type(value) is not str or not value.isascii() or "\0" in value:
                _json.check(value)
    except Unfit:
        return False
    return True


def signature_of(fn: Callable[..., Any],
                 follow_wrapped: bool) -> inspect.Signature:
    """Leaves an annotation unresolved if it cannot be evaluated. By default,
    Python would raise an error for the whole signature."""
    return inspect.signature(fn, follow_wrapped=follow_wrapped,
                             annotation_format=Format.FORWARDREF)


def _read(fn: Callable[..., Any] | None) -> tuple[inspect.Signature, bool]:
    """Returns the signature, and whether it is sure. A decorator that takes any
    arguments may pass others to the function below it."""
    try:
        if fn is not None:
            outer = signature_of(fn, follow_wrapped=False)
            if hasattr(fn, "__wrapped__") and any(
                    p.kind in _MANY for p in outer.parameters.values()):
                return signature_of(fn, follow_wrapped=True), False
            return outer, True
    except ValueError:  # a builtin may not tell
        pass
    return inspect.signature(lambda *args, **vars: None), False


def positional_names(fn: Callable[..., Any]) -> list[str]:
    """Returns the names of the parameters that take one positional argument
    each, or none if they are not sure."""
    try:
        signature, is_sure = _read(fn)
    except TypeError:  # A mock or a proxy may have no signature.
        return []
    return [p.name for p in signature.parameters.values()
            if is_sure and p.kind < Parameter.VAR_POSITIONAL]


def _names_of(fn: Any) -> dict[str, Any]:
    """Returns the globals of the module that has written the annotations."""
    fn = inspect.unwrap(fn)
    if isinstance(fn, functools.partial):
        return _names_of(fn.func)
    names: dict[str, Any] = getattr(fn, "__globals__", None) or getattr(
        sys.modules.get(getattr(fn, "__module__", "")), "__dict__", {})
    return names


def _class_of_method(fn: Any, signature: inspect.Signature) -> str | None:
    """Returns the qualified name of the class if the function is a method that
    lacks its `self` or `cls`. A class may also just group plain functions."""
    owner = str(getattr(fn, "__qualname__", "")).rpartition(".")[0]
    if (not owner or owner.endswith("<locals>")
            or next(iter(signature.parameters), "") not in ("self", "cls")):
        return None
    forms = fn, *stored_error.named(  # A method in C has no module.
        "%s.%s" % (getattr(fn, "__module__", "builtins"), fn.__qualname__))
    return None if any(isinstance(one, (staticmethod, types.MethodType))
                       for one in forms) else owner


def _sorted(value: Any) -> str:
    _json.check(value)
    return _json.canonical(value)


class Signature:
    def __init__(self, fn: Callable[..., Any] | None) -> None:
        """fn None: it takes anything."""
        self._own, self._is_sure = _read(fn)
        self._refuses = self._is_sure and _uses_types()
        self._name = getattr(fn, "__name__", "")
        self._class = _class_of_method(fn, self._own)
        names = _names_of(fn)
        self._codecs = {name: _codec(p.annotation, names)
                        for name, p in self._own.parameters.items()}
        self.result = _codec(self._own.return_annotation, names)
        # Calls that have fitted, by their number of arguments and their names.
        self._shapes: set[tuple[object, ...]] = set()
        self._converts = not all(c.is_plain for c in self._codecs.values())

    def _bound(self, args: Sequence[Any],
               vars: Mapping[str, Any]) -> inspect.BoundArguments | None:
        try:
            return self._own.bind(*args, **vars)
        except TypeError:
            return None

    def _each(self, args: Sequence[Any], vars: Mapping[str, Any],
              convert: _Convert) -> Arguments:
        """Converts the arguments of a call that fits, and keeps their
        positions. Raises WrongCall."""
        every = list(self._own.parameters.values())
        positions = [p for p in every if p.kind <= Parameter.VAR_POSITIONAL]
        named = {p.name: p for p in every if p.kind in (
            Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)}

        def one(field: str, p: Parameter, value: Any) -> Any:
            try:
                return convert(p, value)
            except Unfit as why:
                raise WrongCall({field: "%s (%s of %s)" % (
                    why, p.name, self._name)}) from None

        return ([one("args", positions[min(i, len(positions) - 1)], value)
                 for i, value in enumerate(args)],
                {name: one("vars", named.get(name, every[-1]), value)
                 for name, value in vars.items()})

    def _encode(self, p: Parameter, value: Any) -> Any:
        codec = self._codecs[p.name]
        try:
            data = codec.encode(value)
        except Unfit as why:
            remedy = codec.remedy(why, "the parameter")
            if remedy is None:
                raise
            raise Unfit("%s. %s" % (why, remedy)) from None
        if data is value and value is not p.default:
            codec.check(data)
        return data

    def _fits(self, args: Sequence[Any], vars: Mapping[str, Any]) -> bool:
        """Raises WrongCall if the function surely refuses such a call."""
        try:
            self._own.bind(*args, **vars)
        except TypeError as why:
            if self._refuses:
                raise WrongCall({"args": "%s(): %s" % (self._name, why)}
                                ) from None
            return False
        return True

    def refuse_method(self, args: Sequence[Any]) -> None:
        """`mailer.send.delay` gets no `mailer`, so its first argument would
        become `self`. The caller may pass an instance there on purpose."""
        if self._class and not (args and any(
                kind.__qualname__ == self._class
                for kind in type(args[0]).__mro__)):
            raise WrongCall({"function": "%s is a method of %s, and a task has "
                             "no object to call it on. Put @task on a function "
                             "that calls it, or on a static method"
                             % (self._name, self._class)})

    def encode(self, args: Sequence[Any], vars: Mapping[str, Any],
               checks: bool = True) -> Arguments:
        """Returns the arguments as they travel. Raises WrongCall. Without
        `checks`, it may leave the refusal of what is no JSON to the caller."""
        self.refuse_method(args)
        shape = len(args), *vars
        if shape in self._shapes and (
                not checks or _are_json(*args, *vars.values())):
            return list(args), dict(vars)
        if not self._fits(args, vars):
            return list(args), dict(vars)
        if not self._converts and len(self._shapes) < _SHAPES_MAX:
            self._shapes.add(shape)
        return self._each(args, vars, self._encode)

    def decode(self, args: list[Any], vars: dict[str, Any]) -> Arguments:
        """Returns the arguments as the function gets them. Raises WrongCall."""
        if not self._converts or self._bound(args, vars) is None:
            return args, vars  # if they do not fit, the call says why

        def decode(p: Parameter, data: Any) -> Any:
            is_default = type(data) is type(p.default) and data == p.default
            return data if is_default else self._codecs[p.name].decode(data)

        return self._each(args, vars, decode)

    def check(self, args: list[Any], vars: dict[str, Any]) -> None:
        """Raises WrongCall if a run with these arguments would fail."""
        self._fits(args, vars)
        self.decode(args, vars)

    def _is_default(self, p: Parameter, data: Any) -> bool:
        codec = self._codecs[p.name]
        try:
            return p.default is not p.empty and (
                _sorted(codec.shortest(codec.encode(p.default)))
                == _sorted(data))
        except Unfit:
            return False

    def shortest(self, args: list[Any], vars: dict[str, Any]) -> Arguments:
        """Returns one form for all spellings of an encoded call: without the
        defaults, and by position as far as that goes."""
        if self._converts and self._bound(args, vars) is not None:
            args, vars = self._each(
                args, vars, lambda p, data: self._codecs[p.name].shortest(data))
        bound = self._bound(args, vars)
        if bound is None:
            return args, vars
        every = self._own.parameters
        # Only the last of the arguments that need a position can be left out.
        needed = list(every)[:len(args)]
        while needed and self._is_sure and self._is_default(
                every[needed[-1]], bound.arguments[needed[-1]]):
            needed.pop()
        if self._is_sure and not (needed and every[needed[-1]].kind in _MANY):
            needed = [name for name in needed
                      if every[name].kind == Parameter.POSITIONAL_ONLY]
        for name, data in list(bound.arguments.items()):
            if name not in needed and self._is_default(every[name], data):
                del bound.arguments[name]
        return list(bound.args), bound.kwargs


# By the id of a function's code. The entry keeps that code alive, and has the
# annotation, in which closures with one code may differ.
_result_codecs: dict[int, tuple[object, object, Codec]] = {}


def result_codec(fn: Callable[..., Any]) -> Codec:
    """Returns the codec for what a step's function returns. A lambda is made
    anew in each run, but its code stays."""
    while isinstance(fn, functools.partial):
        fn = fn.func
    if isinstance(fn, (type, types.BuiltinFunctionType)):
        return _PLAIN  # they say nothing about their result
    inner = inspect.unwrap(fn) if hasattr(fn, "__wrapped__") else fn
    code = getattr(inner, "__code__", None)
    if code is None:
        return Signature(fn).result
    if type(code) is not types.CodeType:
        return _PLAIN  # an AsyncMock
    kept = _result_codecs.get(id(code))
    try:
        annotation = inner.__annotations__.get("return")
    except NameError:  # Python evaluates it only now.
        annotation = None
    if kept is None or kept[1] != annotation:
        if len(_result_codecs) >= _CODECS_KEPT:
            _result_codecs.clear()
        kept = _result_codecs[id(code)] = code, annotation, Signature(fn).result
    return kept[2]
