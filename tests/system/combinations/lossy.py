# SPDX-License-Identifier: MIT
"""A proxy before Redis that loses replies, after Redis has done the work."""

import contextlib
import re
import socket
import threading

CHANGES = re.compile(
    rb"\nstint_(queue|queue_task|act|change_tasks|run_now"
    rb"|set_priority|(stop|delete|enable|disable)_task)\r"
)


class Proxy:
    def __init__(self, path: str, upstream: str) -> None:
        self.upstream = upstream
        # The reply to so many calls from now on is lost. Only changes count.
        self.countdown = self.n_lost = 0
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(path)
        self.listener.listen(64)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, server = (
                self.listener.accept()[0],
                socket.socket(socket.AF_UNIX),
            )
            server.connect(self.upstream)
            is_cut = threading.Event()
            for ends in (client, server, True), (server, client, False):
                threading.Thread(
                    target=self.carry, args=(*ends, is_cut), daemon=True
                ).start()

    def carry(
        self,
        source: socket.socket,
        sink: socket.socket,
        has_calls: bool,
        is_cut: threading.Event,
    ) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if not has_calls and is_cut.is_set():
                    self.n_lost += 1
                    break
                if has_calls and CHANGES.search(data):
                    self.countdown -= 1
                    if self.countdown == 0:
                        is_cut.set()
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
        source.close()
