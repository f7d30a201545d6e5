# SPDX-License-Identifier: MIT
"""Finds the revocations that were made before the switch to Stint. Celery's
workers have left them in the result backend, and in worker_state_db."""
from __future__ import annotations

import dbm
import logging
import pickle
import shelve
import zlib
from functools import cached_property
from typing import Any

from celery import states
from celery.backends.base import DisabledBackend
from celery.backends.rpc import RPCBackend
from celery.utils.nodenames import node_format

_log = logging.getLogger("stint.celery")


class RevokedBefore:
    def __init__(self, app: Any, hostname: str) -> None:
        self._app, self._hostname = app, hostname

    @cached_property
    def _in_file(self) -> frozenset[str]:
        """Only the application's own workers write that file."""
        path = self._app.conf.worker_state_db
        path = path and node_format(str(path), self._hostname)
        if not path or not dbm.whichdb(path):
            return frozenset()
        try:
            with shelve.open(path, "r") as state:
                return frozenset(pickle.loads(zlib.decompress(
                    state["zrevoked"])))
        except Exception as why:
            _log.warning("The revocations in %s cannot be read: %r", path, why)
            return frozenset()

    def __contains__(self, celery_id: object) -> bool:
        backend = self._app.backend
        if celery_id in self._in_file:
            return True
        if isinstance(backend, (DisabledBackend, RPCBackend)):
            return False
        try:
            return bool(backend.get_state(celery_id) == states.REVOKED)
        except Exception as why:  # the messages behind it must not wait
            _log.warning("The result backend does not say whether %s is "
                         "revoked: %r", celery_id, why)
            return False
