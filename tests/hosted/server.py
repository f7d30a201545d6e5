# SPDX-License-Identifier: MIT
"""One redis-server of an imitation, and its certificates."""
import os
import socket
import subprocess
import time

# Only a test that fails waits so long.
PATIENCE_S = float(os.environ.get("PATIENCE_S", 120))


def until(what, look):
    """Returns the first true value of look()."""
    end = time.monotonic() + PATIENCE_S
    while not (got := look()):
        if time.monotonic() > end:
            raise TimeoutError("waited too long until " + what)
        time.sleep(0.05)
    return got


_reserved = []


def free_port():
    """Returns a TCP port that no other test gets. It stays bound without
    listening, so a server can start and restart on it."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    _reserved.append(holder)
    return holder.getsockname()[1]


def certificate(path, host=None, authority=None):
    """Writes PATH.crt and PATH.key. Without an authority it signs itself."""
    more = ["-addext", "keyUsage=keyCertSign,digitalSignature"]
    if authority:
        more = ["-CA", authority + ".crt", "-CAkey", authority + ".key",
                "-addext", "basicConstraints=CA:FALSE"]
    if host:
        more += ["-addext", "subjectAltName=DNS:" + host]
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
         "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30", "-subj",
         "/CN=" + (host or "Authority"), "-keyout", path + ".key",
         "-out", path + ".crt", *more], check=True, capture_output=True)


class ReplyError(Exception):
    pass


def _reply(stream):
    line = stream.readline()
    if not line:
        raise ConnectionError("Redis closed the connection")
    kind, text = line[:1], line[1:-2].decode()
    if kind == b"-":
        raise ReplyError(text)
    if kind == b"+":
        return text
    if kind == b":" or int(text) < 0:
        return int(text) if kind == b":" else None
    if kind == b"*":
        return [_reply(stream) for _ in range(int(text))]
    return stream.read(int(text) + 2)[:-2].decode(errors="replace")


class Server:
    """The service's own staff reach it by a Unix socket, as the user `staff`.
    settings(port) returns the lines of its configuration."""

    def __init__(self, folder, program, settings, *arguments):
        os.mkdir(folder)
        self.folder, self.port = folder, free_port()
        self._socket = os.path.join(folder, "sock")
        with open(os.path.join(folder, "conf"), "w") as f:
            f.write("\n".join([
                "bind 127.0.0.1 -::1", "logfile log", "unixsocket sock",
                "user staff on >staff ~* &* +@all", *settings(self.port), ""]))
        self._process = subprocess.Popen(
            [program, os.path.join(folder, "conf"), *arguments], cwd=folder,
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

    def answers(self):
        if self._process.poll() is not None:
            with open(os.path.join(self.folder, "log")) as f:
                raise RuntimeError("Redis has ended:\n" + f.read())
        try:
            return self.call("PING")
        except (OSError, ReplyError):
            return False

    def call(self, *args):
        """Sends a command and returns its reply. Raises ReplyError."""
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(PATIENCE_S)
            s.connect(self._socket)
            with s.makefile("rb") as stream:
                for command in ("AUTH", "staff", "staff"), args:
                    words = [str(word).encode() for word in command]
                    s.sendall(b"*%d\r\n" % len(words) + b"".join(
                        b"$%d\r\n%s\r\n" % (len(w), w) for w in words))
                    reply = _reply(stream)
                return reply

    def info(self, section):
        return dict(line.split(":", 1) for line in
                    self.call("INFO", section).splitlines() if ":" in line)

    def stop(self):
        self._process.kill()
        self._process.wait()
