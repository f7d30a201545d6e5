# SPDX-License-Identifier: MIT
"""The functions that this process can run, and their names."""
from __future__ import annotations

import inspect
import os
import pathlib
import re
import sys
import traceback
from collections.abc import Callable
from functools import cached_property
from typing import Any, Literal

from .._base.errors import Error
from .._base.ids import FUNCTION
from .signature import Signature, positional_names, types_choose

Names = Literal["bare", "module"]
Errors = tuple[type[BaseException], ...]


class Origin:
    """Where a function is defined, and by which execution of its module."""

    def __init__(self, fn: Callable[..., Any]) -> None:
        self.module: str = getattr(fn, "__module__", None) or "__main__"
        module = sys.modules.get(self.module)
        spec, file = (getattr(module, name, None)
                      for name in ("__spec__", "__file__"))
        if self.module in ("__main__", "__mp_main__") and (spec or file):
            self.module = spec.name if spec else pathlib.Path(str(file)).stem
        self._location = (file and pathlib.Path(file).resolve(),
                       getattr(fn, "__qualname__", None))
        self._load = module, spec  # a reload makes a new spec
        self.file: str | None = file

    def repeats(self, other: Origin) -> bool:
        """Is it the same definition, in a module that is loaded again?"""
        return (all(self._location) and self._location == other._location
                and any(a is not b for a, b in zip(self._load, other._load)))


class Handler:
    """A function under @task."""

    def __init__(self, fn: Callable[..., Any], *, name: str | None, polls: bool,
                 collects: bool, retry_on: Errors | None,
                 settings: dict[str, Any]) -> None:
        self.fn = fn
        self.polls = polls
        self.collects = collects
        self.retry_on = retry_on
        self.keep_warm: float = 0
        self.is_async = inspect.iscoroutinefunction(fn)
        self.origin = Origin(fn)
        #: What the worker gets to know in the hello.
        self.settings = {"module": re.sub(
            r"[^A-Za-z0-9_.-]", "_", self.origin.module)[-200:], **settings}
        self.bare_name: str = fn.__name__ if name is None else name
        self._is_named = name is not None
        self.name = self.bare_name
        self.defaults: dict[str, Any] = {}  # the options of its tasks
        self.public: Any = None  # what @task returned; it shows the name

    def name_in(self, names: Names) -> str:
        name = self.bare_name
        if names == "module" and not self._is_named:
            name = "%s.%s" % (self.origin.module, name)
        if not FUNCTION.fullmatch(name):
            raise ValueError("%r is not a name of a function: 1 to 128 of "
                             "A-Za-z0-9_.:/-" % name)
        return name

    @cached_property
    def signature(self) -> Signature:
        """Read at the first call: annotations may name later classes."""
        return Signature(None if self.collects else self.fn)

    def reported(self) -> dict[str, Any]:
        """Returns the settings, with the names of the positional parameters."""
        names = [] if self.collects else positional_names(self.fn)
        return {**({"parameters": names} if names else {}), **self.settings}


class Registry:
    def __init__(self) -> None:
        #: By the function's name, as it is queued.
        self.handlers: dict[str, Handler] = {}
        #: The settings of each limit that the application declares.
        self.limits: dict[str, dict[str, Any]] = {}
        #: None until the application has chosen.
        self.names: Names | None = None
        #: What each module has chosen while it was imported.
        self.choices: dict[str, Names] = {}
        #: A worker has been told the names.
        self.is_served = False
        #: A step has the options of its @task.
        self.step_options = True

    def add(self, handler: Handler) -> None:
        name = handler.name = handler.name_in(self.names or "bare")
        known = self.handlers.get(name)
        if known is not None and not handler.origin.repeats(known.origin):
            raise ValueError(_two_named(name, known, handler))
        if known is None and self.is_served:
            print("stint: the task %s is defined after the worker has started, "
                  "so it does not run here. Import %s at the start." %
                  (name, handler.origin.module), file=sys.stderr)
        # The start hooks have prepared the module that was loaded first.
        if known is None or not self.is_served:
            self.handlers[name] = handler

    def rename(self, names: Names) -> None:
        """Names all tasks so, also those that are defined already."""
        if names != (self.names or "bare"):
            if self.is_served:
                raise RuntimeError("names cannot change while a worker runs")
            renamed: dict[str, Handler] = {}
            for handler in self.handlers.values():
                name = handler.name_in(names)
                if renamed.setdefault(name, handler) is not handler:
                    raise ValueError(_two_named(name, renamed[name], handler))
            self.handlers.clear()
            self.handlers.update(renamed)
            for name, handler in renamed.items():
                handler.name = handler.public.name = name
        self.names = names

    def add_bare_names(self) -> None:
        """Serves each function under its bare name, too, if no other has it."""
        sharing: dict[str, list[Handler]] = {}
        for handler in self.handlers.values():
            sharing.setdefault(handler.bare_name, []).append(handler)
        self.handlers.update((name, found[0]) for name, found in sharing.items()
                             if len(found) == 1)


def _two_named(name: str, one: Handler, other: Handler) -> str:
    first, second = one.origin.module, other.origin.module
    if first == second:
        return ("there are two tasks named %s in %s. Define each task once, at "
                "the top of its module" % (name, first))
    return ("there are two tasks named %s, in %s and in %s. Give one another "
            'name=, or call stint.configure(names="module") first; with '
            'Django, add "stint.django" to INSTALLED_APPS'
            % (name, first, second))


registry = Registry()
handlers = registry.handlers


def check_environment() -> None:
    """Refuses a variable that could repeat a step if it were ignored."""
    if os.environ.get("STINT_STEP_OPTIONS"):
        raise Error("STINT_STEP_OPTIONS is not supported: unset it, and call "
                    "stint.configure(step_options=False) in place of its "
                    'value "no"', "INVALID")


def uses_step_options() -> bool:
    check_environment()  # A plain call and a test have no worker that checks.
    return registry.step_options


def configure(*, names: Names | None = None, types: bool | None = None,
              step_options: bool | None = None) -> None:
    """Changes the settings that you pass. Programs that queue a task and those
    that run it must choose alike.

    `names` says how tasks without a `name` of their own are named: "bare", as
    cleanup, or "module", as billing.tasks.cleanup.

    With `types=False`, arguments and results are plain JSON whatever their
    annotations, and `delay` does not compare a call with the function's
    parameters. The default is False if $STINT_TYPES is "no".

    With `step_options=False`, a step has the timeout and the retries of its
    workflow, even if its function is under @task. Only workers need this
    setting."""
    if step_options is not None:
        if not isinstance(step_options, bool):
            raise TypeError("step_options must be True or False")
        registry.step_options = step_options
    if types is not None:
        if not isinstance(types, bool):
            raise TypeError("types must be True or False")
        types_choose(types)
        for handler in handlers.values():
            vars(handler).pop("signature", None)
    if names is None:
        return
    if names not in ("bare", "module"):
        raise ValueError('names must be "bare" or "module"')
    registry.rename(names)
    for at, _ in traceback.walk_stack(sys._getframe()):
        if at.f_code.co_name == "<module>":
            registry.choices[str(at.f_globals.get("__name__"))] = names
            break
