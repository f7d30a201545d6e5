# SPDX-License-Identifier: MIT
"""Starts Redis for the tests, and waits for conditions."""
import os
import socket
import subprocess
import tempfile
import time
import warnings

import redis

PROGRAM = os.environ.get("STINT", "stint")
PATIENCE_S = 120  # Only a test that fails waits so long.

_reserved = []


def until(holds):
    """Returns the first true value of holds()."""
    end = time.monotonic() + PATIENCE_S
    while not (value := holds()):
        assert time.monotonic() < end, "it takes too long"
        time.sleep(0.02)
    return value


def fork():
    """Python warns of the threads that earlier tests have left."""
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        return os.fork()


def reserve_port():
    """Returns a TCP port that no other test gets. It stays bound without
    listening, so a server can start and restart on it."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    _reserved.append(holder)
    return holder.getsockname()[1]


class Server:
    """A redis-server of its own, on a unix socket. `options` go on its command
    line, and `settings` into its configuration file."""

    def __init__(self, *options, settings=""):
        self.dir = tempfile.TemporaryDirectory()
        self.socket = os.path.join(self.dir.name, "s")
        self.options = options
        self._file = os.path.join(self.dir.name, "redis.conf")
        with open(self._file, "w") as f:
            f.write(f'port 0\nbind 127.0.0.1\nunixsocket "{self.socket}"\n'
                    f'save ""\n{settings}\n')
        self.start()

    def start(self):
        self.process = subprocess.Popen(
            ["redis-server", self._file, *map(str, self.options)],
            cwd=self.dir.name, stdout=subprocess.DEVNULL)
        self.redis = redis.Redis(unix_socket_path=self.socket)
        until(self._answers)

    def _answers(self):
        assert self.process.poll() is None, "redis-server has ended"
        try:
            return self.redis.ping()
        except redis.AuthenticationError:
            return True
        except redis.ConnectionError:
            return False

    @property
    def url(self):
        return "unix://" + self.socket

    def stop(self):
        self.redis.close()
        self.process.kill()
        self.process.wait()

    def close(self):
        self.stop()
        self.dir.cleanup()

    def stint(self, *args, status=0):
        """The program's stdout."""
        got = subprocess.run([PROGRAM, *args, "--url", self.url],
                             capture_output=True, text=True, timeout=PATIENCE_S)
        assert got.returncode == status, (args, got)
        return got.stdout
