# SPDX-License-Identifier: MIT
"""Stands for the host name of a service. It passes each new connection to the
server that the name points to. Open connections stay where they are, as they do
when a record of DNS changes."""
import contextlib
import socket
import threading


def _pump(source, sink, is_silent):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            if not is_silent():
                sink.sendall(data)
    for one in source, sink:
        with contextlib.suppress(OSError):
            one.shutdown(socket.SHUT_RDWR)


def _hello(client):
    """Returns the first record of TLS, which holds the name of the server."""
    head = client.recv(5, socket.MSG_WAITALL)
    return head + client.recv(int.from_bytes(head[3:], "big"),
                              socket.MSG_WAITALL)


class Forwarder:
    """target: the port of the server; it may be changed. With a `name`, clients
    that do not ask for it by SNI are turned away."""

    def __init__(self, port, target, name=None):
        self.target, self._name = target, name
        self._silent = threading.Event()
        self._listeners = [socket.create_server(("127.0.0.1", port))]
        with contextlib.suppress(OSError):  # a machine without IPv6
            self._listeners.append(
                socket.create_server(("::1", port), family=socket.AF_INET6))
        for one in self._listeners:
            threading.Thread(target=self._accept, args=[one],
                             daemon=True).start()

    def _accept(self, listener):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, daemon=True,
                                 args=[listener.accept()[0]]).start()

    def silence(self):
        """Lets the open connections swallow everything. New ones work."""
        silent, self._silent = self._silent, threading.Event()
        silent.set()

    def silence_new(self):
        """Lets new connections swallow everything too, until silence()."""
        self._silent.set()

    def _serve(self, client):
        is_silent = self._silent.is_set
        with client, contextlib.suppress(OSError):
            hello = _hello(client) if self._name else b""
            if self._name and (bytes([0, 0, len(self._name)])
                               + self._name.encode()) not in hello:
                return
            with socket.create_connection(("127.0.0.1", self.target)) as server:
                for one in client, server:
                    one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                server.sendall(hello)
                back = threading.Thread(target=_pump, daemon=True,
                                        args=[server, client, is_silent])
                back.start()
                _pump(client, server, is_silent)
                back.join()

    def close(self):
        for one in self._listeners:
            one.shutdown(socket.SHUT_RDWR)
            one.close()
