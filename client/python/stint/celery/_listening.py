# SPDX-License-Identifier: MIT
"""What Celery's main process does besides handing out tasks: it answers
commands. Here it also moves messages from Celery's lists, tells Celery of
stopped tasks, sends ticks, and declares limits and schedules again if Redis has
lost its data."""
from __future__ import annotations

import contextlib
import logging
import socket
import threading
import time
import uuid
from collections.abc import Callable
from typing import Any

from celery import signals
from celery.utils.collections import AttributeDict

from . import _bodies, _commands, _endings, _moving, _names
from ._events import HEARTBEAT_S
from ._message import Message
from ._node import Node, connect
from ._outages import close_databases
from ._revoked_before import RevokedBefore

TICK_S = 1.0
RESTORE_S = 10.0   # between looks for messages that Celery's dead workers held
SWEEP_S = 15.0     # between looks for big bodies that no task needs
UNSENT_S = 60.0    # between looks for ticks that nobody sends
REMIND_S = 600.0   # between warnings about messages that were refused

_log = logging.getLogger("stint.celery")


def _listed(queues: list[Any]) -> list[Any]:
    """Returns the queues that are lists in Redis: all but broadcasts."""
    return [one for one in queues if _names.name_of_queue(one) == one.name]


class Listener:
    def __init__(self, node: Node) -> None:
        self._node = node
        self._epoch: bytes | None = None  # of the Redis that knows our limits
        self._due: dict[float, float] = {}  # by the interval
        self._is_ready = False
        #: It is called about once a second while Redis has the schedules.
        self.keep_ticking: Callable[[], None] = lambda: None
        self._revoked = RevokedBefore(node.app, node.hostname)
        self._watch = _moving.Watch()

    def declare(self) -> None:
        """A key that is gone or new shows that Redis has lost its data."""
        node = self._node
        key = node.broker.key("epoch")
        _, epoch = node.broker.redis.pipeline().set(
            key, uuid.uuid4().hex, nx=True).get(key).execute()
        if epoch != self._epoch:
            with connect(node.app) as connection:
                for queue in _listed(node.queues):  # senders need the bindings
                    queue(connection.default_channel).declare()
            node.declare()
            self._epoch = epoch

    def _is_due(self, interval_s: float) -> bool:
        now = time.monotonic()
        if now < self._due.get(interval_s, now):
            return False
        self._due[interval_s] = now + interval_s
        return True

    def _tick(self, channel: Any) -> bool:
        """Returns True if there is more to do at once."""
        self.declare()
        self.keep_ticking()
        self._node.schedules.make_up(self._node.broker)
        if self._is_due(UNSENT_S):
            self._node.schedules.remind(self._node.broker)
        if self._is_due(HEARTBEAT_S):
            signals.heartbeat_sent.send(sender=self._node)
            self._node.events.send_heartbeat()
        if self._is_due(SWEEP_S):
            broker = self._node.broker
            for group in self._node.groups[:-1]:
                _bodies.sweep(broker, group, broker.redis.time()[0])
        queues = [queue.name for queue in _listed(self._node.moved)]
        if self._is_due(_moving.WATCH_S):
            self._watch.look(channel, [
                queue.name for queue in _listed(self._node.queues)
                if queue.name not in queues], queues)
        if not queues:
            return False
        if self._is_due(REMIND_S):
            _moving.remind(channel, queues)
        if self._is_due(RESTORE_S):
            channel.qos.restore_visible(num=1000, interval=1)
        return _moving.move(channel, queues, self._is_revoked)

    def _is_revoked(self, message: Message) -> bool:
        node = self._node
        return (message["headers"]["id"] in self._revoked
                or node.schedules.is_repeated(node.broker, message))

    def _serve(self, connection: Any, goes_on: Callable[[], bool]) -> None:
        node, channel = self._node, connection.default_channel
        if node.app.conf.worker_enable_remote_control:
            mailbox = node.app.control.mailbox(connection).Node(
                node.hostname, channel=channel, handlers=_commands.handlers(),
                state=AttributeDict(app=node.app, hostname=node.hostname,
                                    consumer=node, tset=set))

            def answer(body: Any, message: Any) -> None:
                node.app.clock.forward()
                close_databases()
                mailbox.handle_message(body, message)

            mailbox.listen(callback=answer)
        tick_at = 0.0
        while goes_on():
            with contextlib.suppress(socket.timeout):  # it also subscribes
                connection.drain_events(
                    timeout=max(0.01, tick_at - time.monotonic()))
            if not self._is_ready:
                self._is_ready = True
                signals.worker_ready.send(sender=node)
            if time.monotonic() >= tick_at:
                tick_at = time.monotonic() + TICK_S
                try:
                    tick_at = 0 if self._tick(channel) else tick_at
                except Exception as why:
                    _log.error("%s tries again: %r", node, why)
                close_databases()

    def _tell_endings(self, goes_on: Callable[[], bool]) -> None:
        """Has a thread of its own, because commands must not wait for it."""
        node = self._node
        while goes_on():
            node.may_have_endings.clear()
            _endings.tell(node)
            close_databases()
            node.may_have_endings.wait(TICK_S)

    def run(self, goes_on: Callable[[], bool]) -> None:
        """Returns when `goes_on` returns False."""
        ends = threading.Event()
        thread = threading.Thread(target=self._tell_endings, daemon=True,
                                  args=(lambda: not ends.is_set(),))
        thread.start()
        try:
            self._stay_connected(goes_on)
        finally:
            ends.set()
            self._node.may_have_endings.set()
            thread.join(TICK_S)

    def _stay_connected(self, goes_on: Callable[[], bool]) -> None:
        while goes_on():
            connection = connect(self._node.app)
            try:
                connection.ensure_connection(max_retries=0)
                self._serve(connection, goes_on)
            except Exception as why:
                _log.warning("%s connects again: %r", self._node, why)
                time.sleep(TICK_S)
            finally:
                with contextlib.suppress(Exception):
                    connection.release()
