# SPDX-License-Identifier: MIT
"""The transport: kombu's own for Redis, but tasks go to Stint. With the option
stint_queues, only the tasks of those queues do.

Commands, replies, events and the bindings of exchanges go through Redis as they
do without Stint. So do the queues that an application reads with kombu."""
from __future__ import annotations

import contextlib
import sys
from functools import cached_property
from typing import Any

from kombu.message import Message as KombuMessage
from kombu.transport import memory as kombu_memory
from kombu.transport import redis as kombu_redis

from celery import current_app

from . import _message, _names, _revoking, _sending, _switch
from ._broker import Broker
from ._message import Message
from ._url import address_of

_remind = _switch.Reminder()


class Channel(kombu_redis.Channel):  # type: ignore[misc]
    @cached_property
    def broker(self) -> Broker:
        return Broker(self)

    def _connparams(self, asynchronous: bool = False) -> dict[str, Any]:
        """kombu leaves the URL to us: see Transport.can_parse_url."""
        address = address_of(self.connection.client)
        if address["ssl"]:
            self.connection_class = self.connection_class_ssl
        params: dict[str, Any] = super()._connparams(asynchronous)
        if address["transport"] != "socket":
            params.update(address["ssl"] or {}, db=address["db"],
                          host=address["hostname"],
                          port=address["port"] or self.connection.default_port)
            if not params.get("credential_provider"):
                params.update(username=address["userid"],
                              password=address["password"])
        return params

    def _inplace_augment_message(self, message: Message, exchange: str,
                                 routing_key: str) -> None:
        """A message keeps its tag when kombu sends it again after an error. By
        the tag, we know whether it is queued already."""
        if not _message.is_task(message):
            super()._inplace_augment_message(message, exchange, routing_key)
            return
        properties = message["properties"]
        if "delivery_tag" not in properties:
            properties["delivery_tag"] = self._next_delivery_tag()
        properties["delivery_info"].update(exchange=exchange,
                                           routing_key=routing_key)

    def basic_publish(self, message: Message, exchange: str, routing_key: str,
                      **kwargs: Any) -> Any:
        """Celery does not declare the exchange of a Broadcast. kombu would take
        it for a direct one, and drop the message."""
        message = _message.upgraded(message)
        if _message.is_task(message) and "celery.beat" in sys.modules:
            from ._ticks import is_repeated
            if is_repeated(self.broker, message):
                return None
        if (exchange and exchange not in self.state.exchanges
                and _message.is_task(message)):
            task = _sending.definition_of(message["headers"]["task"])
            app = current_app if task is None else task.app
            for queue in app.amqp.queues.values():
                if getattr(queue.exchange, "name", None) == exchange:
                    queue.exchange(self).declare()
        return super().basic_publish(message, exchange, routing_key, **kwargs)

    def _for_celery(self, message: Message) -> Message:
        """Encodes the body, which _inplace_augment_message has left undone."""
        if "body_encoding" in message["properties"]:
            return message
        body, encoding = self.encode_body(message["body"], self.body_encoding)
        return {**message, "body": body, "properties": {
            **message["properties"], "body_encoding": encoding}}

    def _put(self, queue: str, message: Message, **kwargs: Any) -> None:
        if _message.is_task(message) and self.connection.takes(queue):
            self.send(queue, message)
            _remind(self.broker, queue)
        else:
            if "celery_beat_task" in (message.get("headers") or ()):
                message["properties"]["stint_tick"] = True  # it is noted
            self.put_in_list(queue, message, **kwargs)

    def put_in_list(self, queue: str, message: Message, **kwargs: Any) -> None:
        """Leaves the message to Celery's worker."""
        super()._put(queue, self._for_celery(message), **kwargs)

    def send(self, queue: str, message: Message, **how: bool) -> None:
        """Queues a task. Its body is in base64 if it was in a list before."""
        properties = dict(message["properties"])
        body = self.decode_body(message["body"],
                                properties.pop("body_encoding", None))
        _sending.send(self.broker,
                      {**message, "body": body, "properties": properties},
                      _names.group_of(queue), **how)

    def _put_fanout(self, exchange: str, message: Message, routing_key: str,
                    **kwargs: Any) -> None:
        if _message.is_task(message) and self.connection.takes(exchange):
            self.send(exchange, message, is_broadcast=True)
            return
        if exchange.endswith(".pidbox"):
            self._revoke_if_asked(message)
        super()._put_fanout(exchange, self._for_celery(message), routing_key,
                            **kwargs)

    def _revoke_if_asked(self, message: Message) -> None:
        """This process has serialized the command, so it may decode it."""
        command = KombuMessage(
            self.decode_body(message["body"],
                             message["properties"].get("body_encoding")),
            content_type=message["content-type"],
            content_encoding=message["content-encoding"],
            accept=[message["content-type"]]).payload
        revoke: Any = _revoking.COMMANDS.get(command.get("method"))
        if revoke is not None:
            revoke(self.broker, **command["arguments"])

    def _waiting(self, queue: str) -> int:
        """Returns how many tasks of the queue are due in Stint."""
        if queue in self.auto_delete_queues or not self.connection.takes(queue):
            return 0  # the former are for replies and commands
        row, = self.broker.client.stats(group=_names.group_of(queue))
        return int(row["due"])

    def _has_queue(self, queue: str, **kwargs: Any) -> bool:
        return bool(super()._has_queue(queue, **kwargs) or self._waiting(queue))

    def _size(self, queue: str) -> int:
        """Monitors read this as the message_count of queue_declare."""
        return int(super()._size(queue)) + self._waiting(queue)

    def _purge(self, queue: str) -> int:
        """Delayed tasks stay, as they do in Celery's workers."""
        counts = self.broker.client.act(
            "delete", group=_names.group_of(queue), status="QUEUED",
            until="now", text=_message.ENVELOPE)
        return int(super()._purge(queue) + counts["done"])

    def _after_fork(self) -> None:
        with contextlib.suppress(AttributeError):
            del self.broker
        super()._after_fork()


class SentinelChannel(Channel, kombu_redis.SentinelChannel):  # type: ignore[misc]
    connection_class = kombu_redis.SentinelChannel.connection_class
    connection_class_ssl = kombu_redis.SentinelChannel.connection_class_ssl
    from_transport_options = kombu_redis.SentinelChannel.from_transport_options


class Transport(kombu_redis.Transport):  # type: ignore[misc]
    """Name this class in Celery's setting `broker_transport`, as
    "stint.celery:Transport"."""

    Channel: type[Channel] = Channel
    # Otherwise kombu would drop the scheme of the URL, and rediss:// its TLS.
    can_parse_url = True

    def __new__(cls, client: Any, **kwargs: Any) -> Any:
        """A project's test settings may replace only broker_url."""
        if str(client.hostname).startswith("memory://"):
            return kombu_memory.Transport(client, **kwargs)
        return super().__new__(cls)

    def __init__(self, client: Any, **kwargs: Any) -> None:
        self._queues = _switch.chosen_queues(client.transport_options)
        if "celery.beat" in sys.modules:  # a mere sender need not load it
            from ._ticks import share_with_beat
            share_with_beat()
        if str(client.hostname).startswith("sentinel://"):
            self.Channel = SentinelChannel
            self.default_port = 26379
        super().__init__(client, **kwargs)

    def takes(self, queue: str) -> bool:
        """Tells if the tasks of the queue go to Stint."""
        return self._queues is None or queue in self._queues
