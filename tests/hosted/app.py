# SPDX-License-Identifier: MIT
"""An application in Python. As `app.py serve` it is a worker's child. Otherwise
it is a client that carries out one order for each line of its input, and
answers with a line of JSON. app.mjs is the same in Node.js."""
import asyncio
import json
import logging
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import stint
import stint.aio
from stint._connection.url import Url

PATIENCE_S = float(os.environ["PATIENCE_S"])
loop = asyncio.new_event_loop()


@stint.task(name="py.parent")
def parent(id):
    return stint.default_client().queue_task("noop", id=id + ".child")


class Awaited:
    """Calls a client of asyncio from any thread."""

    def __init__(self, client):
        self._client = client

    def __getattr__(self, name):
        return lambda *args, **named: asyncio.run_coroutine_threadsafe(
            getattr(self._client, name)(*args, **named), loop).result()


def clients_open(url, how):
    """how "passed": also clients of redis-py that the application has made."""
    sync, aio = {"sync": url}, {"aio": url}
    if how == "passed":
        import redis.asyncio
        at = dict(zip(("host", "port"), Url(url).nodes[0]))
        sync.update(
            pool=redis.Redis(**at),
            single=redis.Redis(single_connection_client=True, **at),
            blocking=redis.Redis(
                connection_pool=redis.BlockingConnectionPool(**at)))
        aio.update(aiopool=redis.asyncio.Redis(**at))
    return {**{name: stint.Client(to, timeout=PATIENCE_S)
               for name, to in sync.items()},
            **{name: Awaited(stint.aio.Client(to, timeout=PATIENCE_S))
               for name, to in aio.items()}}


class Orders:
    def __init__(self):
        self._threads = ThreadPoolExecutor(32)

    def open(self, url, how=""):
        self._clients = clients_open(url, how)

    def queue(self, prefix, function, n):
        """Returns the ids. Each task has its id as its argument."""
        def one(client, id):
            return client.queue_task(function, [id], id=id)

        ids = []
        for name, client in self._clients.items():
            each = map if name == "single" else self._threads.map
            ids += each(one, [client] * n, [
                "%s.%s.%d" % (prefix, name, i) for i in range(n)])
        return ids

    def watch(self, ids):
        """Lets each client begin to wait."""
        self._waits = [self._threads.submit(client.wait, ids, PATIENCE_S)
                       for client in self._clients.values()]

    def ended(self):
        """Returns the end states that the waits have seen."""
        return sorted({state for wait in self._waits
                       for state in wait.result().values()})

    def attempt(self, url, options):
        """Queues with new clients. Returns the error of each, or "ok"."""
        def one(kind):
            try:
                kind(url, timeout=options.get("timeout", PATIENCE_S)
                     ).queue_task("noop", **options.get("task", {}))
            except stint.Error as why:
                return str(why)
            return "ok"

        return list(self._threads.map(one, [
            stint.Client,
            lambda *args, **named: Awaited(stint.aio.Client(*args, **named))]))


if sys.argv[1:] == ["serve"]:
    stint.run()
else:
    logging.disable()  # redis-py 4 logs each error of a cluster
    threading.Thread(target=loop.run_forever, daemon=True).start()
    orders = Orders()
    for line in sys.stdin:
        name, *args = json.loads(line)
        print(json.dumps(getattr(orders, name)(*args)), flush=True)
    os._exit(0)
