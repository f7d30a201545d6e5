# SPDX-License-Identifier: MIT
"""Calls the scripts in Redis by FCALL, or by EVALSHA if Redis has no functions.
The library with them is loaded if it is missing or older than this package.
Every call may be repeated: so calls without a reply, and those that Redis
cannot serve yet, are repeated until the deadline."""
from __future__ import annotations

import functools
import hashlib
import os
import re
import time
from collections.abc import Callable, Sequence
from typing import Any

from .._base import check_mode
from .._base.errors import Error, error
from .._base.files import PACKAGE
from .._base.generated import SCRIPT_LIBRARY
from . import shared_reads, testing_switch
from .deadline import Deadline
from .evalsha import Scripts
from .sentinel import Primary
from .turns import CALLS_MAX, Turns
from .verbs import Verb

PROTOCOL = "1"

_OWN = ("INVALID", "EXISTS", "NOTFOUND", "STATE", "STALE", "LEASE", "PROTOCOL",
        "TOOBIG")
_OTHERS = ("LOADING", "READONLY", "OOM", "MISCONF", "BUSY", "NOAUTH",
           "NOSCRIPT", "PARTS")
_MAY_RETRY = ("UNKNOWN", "UNREACHABLE", "NOSCRIPT", "LOADING", "BUSY",
              "READONLY")
# Redis did nothing, but may do it a little later.
_NOT_NOW = ("TRYAGAIN", "CLUSTERDOWN", "NOREPLICAS")
_NOT_NOW_CLASSES = {"TryAgainError", "ClusterDownError", "MasterNotFoundError"}
# The outcome is unknown. A client of a cluster raises these after a few tries.
_GIVEN_UP = {"ClusterError", "RedisClusterException", "ConnectionError",
             "TimeoutError", "OSError"}
_CODES = {"BusyLoadingError": "LOADING", "ReadOnlyError": "READONLY",
          "MasterDownError": "READONLY", "NoScriptError": "NOSCRIPT",
          "OutOfMemoryError": "OOM", "AuthenticationError": "NOAUTH",
          "AuthorizationError": "NOAUTH", "NoPermissionError": "NOAUTH"}
_UNKNOWN_COMMAND = re.compile("(ERR )?((unknown|unsupported) (sub)?command|"
                              "command is not available)", re.IGNORECASE)
# Redis 6 puts this before the error of a command in a script.
_IN_SCRIPT = re.compile(r"^(ERR )?Error running script .*?: -?"
                        r"(?=(READONLY|OOM|MISCONF|NOREPLICAS) )")
_DENIED_IN_SCRIPT = re.compile("The user executing the script can't|"
                               "ACL failure in script")
_LOAD_DENIED = (f"Redis lacks version {SCRIPT_LIBRARY} of Stint's functions, "
                "and this user may not load it: run `stint library load` as "
                "one who may (stint-deploy): %s")
_LIBRARY_NAME = re.compile(r"local LIBRARY = '(\d+) ([0-9a-f]{40})'")


class Failed(Exception):
    """A call failed; code is one of STINT_CODES."""

    def __init__(self, code: str, text: str) -> None:
        if code == "OOM":
            text = "Redis is full; stint doctor says what to do (%s)" % text
        super().__init__(text)
        self.code = code
        self.text = text

    def may_retry(self) -> bool:
        return self.code in _MAY_RETRY

    def as_error(self) -> Error:
        return error(self.code, self.text)


def classify(e: Exception) -> Failed:
    """Knows redis-py's errors by name, since their modules differ between
    versions. Raises all other errors again."""
    names = {c.__name__ for c in type(e).__mro__}
    text = _IN_SCRIPT.sub("", str(e))
    word, _, rest = text.partition(" ")
    for name in names & _CODES.keys():
        return Failed(_CODES[name], text)
    if "luster mode is not enabled" in text:
        return Failed("INVALID", "this Redis is not a cluster: use redis:// "
                                 "instead of redis+cluster://")
    if names & _NOT_NOW_CLASSES or word in _NOT_NOW:
        return Failed("UNREACHABLE", text)
    if "DENIED" in text[:40]:
        return Failed("NOAUTH", text[text.index("DENIED"):])
    if _DENIED_IN_SCRIPT.search(text):
        return Failed("NOAUTH", text)
    if "MovedError" in names or "AskError" in names or word in ("MOVED", "ASK"):
        return Failed("INVALID", "this Redis is a node of a cluster: pass a "
                                 "redis.cluster.RedisCluster")
    if "ResponseError" in names:
        if text.startswith(("Function not found", "ERR Function not found")):
            return Failed("NOSCRIPT", text)
        if word in _OWN:
            return Failed(word, rest)
        return Failed(word if word in _OTHERS else "ERR", text)
    if names & _GIVEN_UP:
        return Failed("UNKNOWN", text or type(e).__name__)
    # redis-py 4 looks for the host of a unix socket to describe its error.
    if text.endswith("no attribute 'host'") and e.__context__ is not None:
        return Failed("UNKNOWN", repr(e.__context__))
    raise e


def text_of(reply: Any) -> Any:
    """Decodes a reply, if the Redis client has not done so."""
    if isinstance(reply, bytes):
        return reply.decode("utf-8", "replace")
    if isinstance(reply, (list, tuple)):
        return [one.decode("utf-8", "replace") if type(one) is bytes
                else text_of(one) for one in reply]
    return reply


class Library:
    """The text of the functions. path None: that of $STINT_LIBRARY, or else the
    file that was installed with this package."""

    def __init__(self, path: str | None) -> None:
        own = PACKAGE + "library.lua"
        self.path = path or os.environ.get("STINT_LIBRARY") or own
        self.asked = self.path != own
        self.text: str | None = None

    def read(self) -> bool:
        """Returns False if the package came without the file."""
        if self.text is not None:
            return True
        try:
            with open(self.path, encoding="utf-8", newline="") as f:
                text = f.read()
        except OSError:
            if self.asked:
                raise
            return False
        m = _LIBRARY_NAME.search(text)
        if not m or hashlib.sha1(
                text.replace(m[2], "@LIBRARY_SHA1@").encode()
        ).hexdigest() != m[2]:
            raise Error("%s is not Stint's library of functions" % self.path)
        self.text = text
        return True


def _key(namespace: str, group: str | None) -> str:
    return "{%s}" % (namespace if group is None else f"{namespace}:{group}")


@functools.lru_cache(256)
def _head(verb: Verb, namespace: str, group: str | None) -> tuple[Any, ...]:
    return ("FCALL_RO" if check_mode.is_on else "FCALL", "stint_" + verb, 1,
            _key(namespace, group), PROTOCOL, "0")


class Caller:
    def __init__(self, redis: Any, shown: str, namespace: str,
                 deadline: Deadline, library: Library) -> None:
        self.redis = redis
        self.shown = shown
        self.primary = Primary(redis)
        self.namespace = namespace
        self.deadline = deadline
        self.library = library
        self.turns: Turns | None = None
        self._trip: shared_reads.Trip | None = None  # the last one
        self._is_loaded = False
        self._load_end = 0.0  # of the last load; the deadline of one under way
        self._reason = ""  # why Redis has not answered since its last reply
        self._scripts: Scripts | None = None  # if Redis has no functions

    def key(self, group: str | None) -> str:
        """Returns the key that all keys of a group begin with. None: the
        fleet."""
        return _key(self.namespace, group)

    def command(self, *args: Any) -> Any:
        """Sends a command. Raises Failed."""
        if testing_switch.active:
            return self._exchange(testing_switch.active._command, args)
        return self._exchange(self.redis.execute_command, args)

    def _shared(self, verb: str,
                commands: list[tuple[Any, ...]]) -> list[Any] | None:
        """Reads that have to wait share their turn. Returns their replies, or
        None if the caller has to send them."""
        turns, last = self.turns, self._trip
        if (turns is None or len(turns.last_line) < CALLS_MAX
                or verb not in shared_reads.VERBS or testing_switch.active):
            return None
        line = turns.line()
        if last is not None and last.takes(line):
            return last.join(commands, self.deadline.left())
        trip = self._trip = shared_reads.Trip(line, commands)
        return trip.lead(lambda: self._exchange(
            lambda: self._pipeline(*trip.close(), raises=False), ()))

    def _command_of(self, verb: str, command: tuple[Any, ...]) -> Any:
        replies = self._shared(verb, [command])
        return replies[0] if replies else self.command(*command)

    def _pipeline(self, *commands: tuple[Any, ...], raises: bool = True) -> Any:
        pipeline = self.redis.pipeline(transaction=False)
        for one in commands:
            pipeline.execute_command(*one)
        return pipeline.execute() if raises else pipeline.execute(False)

    def together(self, verb: str, commands: list[tuple[Any, ...]]) -> list[Any]:
        """Tries commands for one server in one round trip. Raises Failed."""
        replies: list[Any] = text_of(
            self._shared(verb, commands)
            or self._exchange(self._pipeline, commands))
        return replies

    def _exchange(self, send: Callable[..., Any], args: Sequence[Any]) -> Any:
        deadline = self.deadline
        losses, deadline.refusal = deadline.losses, ""
        try:
            if testing_switch.active:
                return send(*args)
            asked = self.primary.by_sentinel and (self.primary.address(),
                                                  time.monotonic())
            if self.turns is None or deadline.block_s or deadline.has_turn:
                reply = send(*args)
            else:
                reply = self.turns.call(send, args)
        except Exception as e:
            why = classify(e)
            if why.code == "UNREACHABLE" and losses != self.deadline.losses:
                why.code = "UNKNOWN"  # it may have been sent before
            if why.code in ("UNKNOWN", "UNREACHABLE", "READONLY"):
                self.primary.doubt()
                if why.code == "READONLY":
                    self.primary.leave()
                if self.deadline.refusal not in why.text:
                    why.text += " (%s)" % self.deadline.refusal
                # The last try has little time, and would hide the reason.
                if self.deadline.left() > 0.1:
                    self._reason = why.text
                elif self._reason not in why.text:
                    why.text += " (before: %s)" % self._reason
                if self.shown:
                    why.text = "Redis at %s: %s" % (self.shown, why.text)
            raise why from e
        self._reason = ""
        if asked and not self.primary.is_still(*asked):
            raise Failed("UNKNOWN", "the answer came from a primary that "
                                    "has been replaced since")
        return reply

    def _library_text(self) -> str:
        if not self.library.read() or self.library.text is None:
            raise Error(
                "Redis lacks Stint's functions, and this package does not have "
                "them: it was not installed by Stint's build. Run any stint "
                "command against that Redis, or give the build's "
                "lua/library.lua as STINT_LIBRARY", "NOSCRIPT")
        return self.library.text

    def _lacks_functions(self, why: Failed) -> bool:
        """Goes over to scripts if the error says that Redis has no
        functions."""
        if not _UNKNOWN_COMMAND.match(why.text):
            return False
        self._scripts = self._scripts or Scripts(self._library_text())
        return True

    def _evalsha(self, verb: str, words: tuple[Any, ...]) -> Any:
        assert self._scripts is not None
        command = ("EVALSHA", self._scripts.sha1(verb), *words)
        try:
            return self._command_of(verb, command)
        except Failed as why:
            if why.code != "NOSCRIPT":
                raise
        self.command("SCRIPT LOAD", self._scripts.text(verb))
        return self.command(*command)

    def plain_command(self, verb: Verb, group: str,
                      args: Any) -> tuple[Any, ...] | None:
        """Returns the command for a call, or None if `once` may need more than
        that command."""
        if not self._is_loaded or self._scripts is not None:
            return None
        return (*_head(verb, self.namespace, group), *args)

    def _fcall(self, verb: Verb, group: str | None, args: Any) -> list[Any]:
        command = (*_head(verb, self.namespace, group), *args)
        if self._scripts is not None and not testing_switch.active:
            reply = self._evalsha(verb, command[2:])
        else:
            try:
                reply = self._command_of(verb, command)
            except Failed as why:
                if testing_switch.active or not self._lacks_functions(why):
                    raise
                reply = self._evalsha(verb, command[2:])
        reply = text_of(reply)
        if not isinstance(reply, list) or not reply:
            raise Failed("PROTOCOL", "a reply that makes no sense")
        return reply

    def load(self, group: str | None) -> None:
        """Loads the functions unless Redis has them, or newer ones. Another
        build of the same version stays: its workers may need it. Of callers
        that miss the functions together, one loads, and the others fail with
        NOSCRIPT. Each load blocks Redis for a while."""
        if check_mode.is_on:
            return
        asked = time.monotonic()
        try:
            name = self._fcall("fleet_list", group, ["none"])[2]
            if int(name.partition(" ")[0]) >= SCRIPT_LIBRARY:
                return
        except Failed as why:
            if why.code not in ("NOSCRIPT", "ERR"):
                raise  # PROTOCOL: a newer major version is at work there
        text = self._library_text()
        if asked < self._load_end:
            raise Failed("NOSCRIPT", "Stint's functions are being loaded")
        self._load_end = time.monotonic() + self.deadline.left()
        try:
            self.command("FUNCTION LOAD", "REPLACE", text)
        except Failed as why:
            if why.code == "NOAUTH":
                why.text = _LOAD_DENIED % why.text
                raise
            if not self._lacks_functions(why):
                raise
        finally:
            self._load_end = time.monotonic()

    def once(self, verb: Verb, group: str | None, *args: Any) -> list[Any]:
        """Tries a call once. Raises Failed; after NOSCRIPT try again."""
        if not self._is_loaded and not testing_switch.active:
            try:
                self.load(None)
            except Failed as why:
                if why.code == "UNKNOWN":
                    why.code = "UNREACHABLE"  # the call itself was never sent
                raise
            self._is_loaded = True
        try:
            return self._fcall(verb, group, args)
        except Failed as why:
            if why.code == "NOSCRIPT":
                self.load(group)
            raise

    def call(self, verb: Verb, group: str | None, *args: Any) -> list[Any]:
        """Repeats a call until there is a reply. Raises Failed."""
        with self.deadline.call():
            self.deadline.tries = 0
            while True:
                self.deadline.tries += 1
                try:
                    return self.once(verb, group, *args)
                except Failed as why:
                    if not (why.may_retry() and
                            self.deadline.pause(self.deadline.tries)):
                        raise
