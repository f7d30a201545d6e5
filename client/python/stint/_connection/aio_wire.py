# SPDX-License-Identifier: MIT
"""What the client takes for its connection when it runs in a fiber."""
from __future__ import annotations

import asyncio
import binascii
import os
import time
from collections.abc import Awaitable, Callable, Hashable
from typing import Any

from . import aio_fiber, call_order
from .aio_pools import Address, Commands, Pools
from .deadline import REPLY_S, Bell, Deadline
from .open import KEY_AT, SENTINEL_S
from .scripts import Failed, text_of
from .url import Url

_SCRIPTS = "FCALL", "EVALSHA"


class FiberDeadline(Deadline):
    """Each fiber has its own, although fibers may share a thread."""

    def wait(self, what: Awaitable[Any]) -> Any:
        mine = dict(vars(self))
        Deadline.__init__(self, self.timeout_s)
        try:
            return aio_fiber.wait(what)
        finally:
            vars(self).update(mine)

    def wait_for_reply(self, reply: Awaitable[Any]) -> Any:
        """Only a try that fails uses up time: the command may have stood behind
        any number of others."""
        began = time.monotonic()
        got = self.wait(reply)
        if self._until is not None:
            self._until += time.monotonic() - began
        return got

    def sleep(self, seconds: float) -> None:
        self.wait(asyncio.sleep(seconds))

    def bell(self) -> Bell:
        return _FiberBell(self)

    def scope(self) -> Hashable:
        return os.getpid(), call_order.loop()


class _FiberBell:
    def __init__(self, deadline: FiberDeadline) -> None:
        self._deadline, self._loop = deadline, call_order.loop()
        self._rung: asyncio.Future[None] = self._loop.create_future()

    def set(self) -> None:
        if not self._loop.is_closed():  # a fiber may be a thread
            self._loop.call_soon_threadsafe(self._rung.set_result, None)

    def wait(self, seconds: float) -> None:
        self._deadline.wait(asyncio.wait([self._rung], timeout=seconds))


class Wire:
    """To one Redis. source: a URL, or a user's pool."""

    def __init__(self, source: Any, deadline: FiberDeadline) -> None:
        self.source, self.deadline = source, deadline
        self.connection_pool: Any = None if isinstance(source, Url) else source
        self.nodes: list[Address] = getattr(source, "nodes", None) or [("", 0)]
        self.master_address = self.nodes[0]
        self._loops: dict[asyncio.AbstractEventLoop, Pools] = {}

    async def _pools(self) -> Pools:
        loop = asyncio.get_running_loop()
        if loop not in self._loops:
            for old in list(self._loops):
                if old.is_closed():
                    self._loops.pop(old, None)
            self._loops[loop] = Pools(self.source)
            await self._loops[loop].life.asend(None)
        return self._loops[loop]

    async def _send(self, *what: Any) -> list[Any]:
        return await (await self._pools()).send(*what)

    async def send_in_order(self, to: Address, commands: Commands,
                            seconds: float, on_sent: Callable[[], None]
                            ) -> list[Any]:
        """Calls scripts. It needs no fiber."""
        pools = await self._pools()
        return await pools.send_in_order(to, commands, seconds, on_sent)

    def drain(self) -> None:
        """Waits for the replies to the scripts that were called."""
        async def drained() -> None:
            await (await self._pools()).drain()

        self.deadline.wait(drained())

    async def aclose(self) -> None:
        pools = self._loops.pop(asyncio.get_running_loop(), None)
        if pools is not None:
            await pools.life.aclose()

    def send(self, to: Address, commands: Commands,
             most_s: float = REPLY_S) -> Any:
        seconds = max(0.01, min(most_s, self.deadline.left()))
        if all(one[0] in _SCRIPTS for one in commands):
            call = call_order.sender()
            return self.deadline.wait_for_reply(self.send_in_order(
                to, commands, seconds, call.sent if call else lambda: None))
        return self.deadline.wait(
            self._send(to, commands, seconds + self.deadline.block_s))

    def ask_any(self, *args: str) -> tuple[Address, Any]:
        """Returns the first of the nodes that knows an answer, and that."""
        from redis.exceptions import RedisError

        last: Exception = ConnectionError("no node knows the primary")
        for node in self.nodes:
            try:
                reply = self.send(node, [args], SENTINEL_S)[0]
            except (OSError, RedisError) as why:
                last = why
                continue
            if reply:
                self.nodes = list(dict.fromkeys([node, *self.nodes]))
                return node, text_of(reply)
        raise last

    def execute_command(self, *args: Any) -> Any:
        return self.send(self.master_address, [args])[0]

    def reconnect(self) -> None:
        for pools in list(self._loops.values()):
            pools.reconnect()

    def pipeline(self, transaction: bool) -> _Pipeline:
        return _Pipeline(self)


class _Pipeline:
    def __init__(self, wire: Wire) -> None:
        self._wire = wire
        self._commands: list[Any] = []

    def execute_command(self, *args: Any) -> None:
        self._commands.append(args)

    def execute(self) -> Any:
        return self._wire.send(self._wire.master_address, self._commands)


class SentinelWire(Wire):
    """sentinel.py decides when it asks the sentinels."""

    def __init__(self, source: Url, deadline: FiberDeadline) -> None:
        super().__init__(source, deadline)
        self.connection_pool = self

    def get_master_address(self) -> None:
        _, (host, port) = self.ask_any("SENTINEL", "get-master-addr-by-name",
                                       self.source.master)
        self.master_address = host, int(port)

    def execute_command(self, *args: Any) -> Any:
        if self.master_address in self.nodes:  # no sentinel has answered yet
            self.get_master_address()
        return super().execute_command(*args)


class ClusterWire(Wire):
    """Reads the slots again after each failure. The caller repeats the call."""

    _slots: dict[range, Address] | None = None

    def _owner(self, key: str) -> Address:
        slots = self._slots
        if slots is None:
            node, rows = self.ask_any("CLUSTER", "SLOTS")
            slots = self._slots = {
                range(first, last + 1): (at[0] or node[0], at[1])
                for first, last, at, *_ in rows}
            self.nodes = list(dict.fromkeys([*self.nodes, *slots.values()]))
        slot = binascii.crc_hqx(key[1:key.index("}")].encode(), 0) % 16384
        return next((at for own, at in slots.items() if slot in own),
                    self.nodes[0])

    def execute_command(self, *args: Any) -> Any:
        at = KEY_AT.get(args[0])
        # FUNCTION LOAD and SCRIPT LOAD are for the node that has just answered.
        to = self.master_address if at is None else self._owner(args[at])
        try:
            return self.send(to, [args])[0]
        except Failed:
            raise
        except Exception as why:
            self._slots = None
            if str(why).startswith(("MOVED ", "ASK ")) or \
                    type(why).__name__ in ("MovedError", "AskError"):
                raise Failed("UNREACHABLE", "the hash slot is moving") from why
            raise
        finally:
            self.master_address = to
