# SPDX-License-Identifier: MIT
"""A worker inside the application's process, as tests want one."""
from __future__ import annotations

import contextlib
import logging
import threading
import uuid
from collections.abc import Sequence
from typing import Any

from .. import Worker as StintWorker
from ._url import url_of


class Worker:
    """Runs the tasks of a Celery application on threads of this process, for as
    long as a `with` block lasts. `queues` are those of the settings by default.
    The other options are those of `stint.Worker`. Soft time limits do not work
    on threads."""

    def __init__(self, app: Any, *, queues: Sequence[str] = (),
                 **options: Any) -> None:
        self._app, self._queues, self._options = app, queues, options
        self._stack = contextlib.ExitStack()

    def __enter__(self) -> Worker:
        # A process that only sends tasks needs none of these.
        from celery.utils.nodenames import anon_nodename

        from ._listening import Listener
        from ._node import Node, connect
        from ._unheeded import waiting_tasks

        app, name = self._app, "celery-" + uuid.uuid4().hex[:12]
        url = url_of(connect(app))  # first, because it refuses other brokers
        app.loader.init_worker()
        app.finalize()
        app.set_default()  # for the threads
        node = Node(app, anon_nodename(), name, self._queues)
        node.make_bootsteps()
        node.register()
        for text in waiting_tasks(app, node.handed_back):
            logging.getLogger("stint.celery").warning("Stint lacks %s.", text)
        node.build_tracers()
        listener, ends = Listener(node), threading.Event()
        with contextlib.ExitStack() as stack:
            stack.callback(node.disconnect)
            stack.callback(node.events.send_offline)
            listener.declare()
            node.serve_entries()
            thread = threading.Thread(target=listener.run, daemon=True,
                                      args=(lambda: not ends.is_set(),))
            thread.start()
            stack.callback(thread.join)
            stack.callback(ends.set)
            stack.enter_context(StintWorker(**{
                **self._options, "url": url,
                "groups": node.groups, "options": [
                    "--name", name, *self._options.get("options", ())]}))
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()
