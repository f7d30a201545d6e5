# SPDX-License-Identifier: MIT
"""The stores of flows.py. Each starts empty, and syncs every write."""

import glob
import http.client
import json
import os
import platform
import shutil
import socket
import tempfile

import install
import loopback
from child import Failed
from servers import START_S, Redis, Server, free_port


class SyncedRedis(Redis):
    def argv(self) -> list[str]:
        return [*super().argv(), "--appendonly", "yes",
                "--appendfsync", "always"]

    def start(self) -> None:
        shutil.rmtree(os.path.join(self.directory, "appendonlydir"),
                      ignore_errors=True)
        super().start()


class Postgres(Server):
    """It refuses to run as root, so another user may own its folder."""

    name = "postgres"
    folder = ""

    @staticmethod
    def install(may_install: bool) -> str:
        """Returns the folder of its programs."""
        pattern = "/usr/lib/postgresql/*/bin/initdb"
        if not glob.glob(pattern):
            install.packages(["postgresql"], ["postgresql"], may_install)
        return os.path.dirname(max(glob.glob(pattern)))

    def argv(self) -> list[str]:
        programs, user = self.install(False), []
        self.folder = tempfile.mkdtemp(prefix="stint-bench-")
        if os.geteuid() == 0:
            shutil.chown(self.folder, "nobody")
            user = ["setpriv", "--reuid=nobody", "--regid=nogroup",
                    "--clear-groups", "--pdeathsig=keep"]
        install.run([*user, f"{programs}/initdb", "--no-sync", "--auth=trust",
                     "--encoding=UTF8", "--locale=C", "--username=bench",
                     self.folder], "initdb", cwd="/")
        self.address = f"postgresql://bench@/postgres?host={self.folder}"
        return [*user, f"{programs}/postgres", "-D", self.folder, "-k",
                self.folder, "-c", "listen_addresses="]

    def listens(self) -> bool:
        try:
            with open(f"{self.folder}/postmaster.pid",
                      encoding="utf-8") as file:
                return "ready" in file.read().split()
        except OSError:
            return False

    def end(self) -> None:
        super().end()
        if self.folder:
            shutil.rmtree(self.folder, ignore_errors=True)


class Temporal(Server):
    """The development server, on a file of SQLite."""

    name = "temporal"

    @staticmethod
    def install(may_install: bool) -> str:
        """Returns its program."""
        prefix = os.path.join(install.cache_directory(), "temporal")
        found = (shutil.which("temporal")
                 or shutil.which(f"{prefix}/bin/temporal"))
        if found:
            return found
        if not may_install or not shutil.which("micromamba"):
            raise Failed("not installed: temporal, or micromamba to install it")
        install.say("installing temporalio-cli")
        install.run(["micromamba", "create", "-y", "-q", "-p", prefix, "-c",
                     "conda-forge", "temporalio-cli"], "micromamba")
        return f"{prefix}/bin/temporal"

    def argv(self) -> list[str]:
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        return [self.install(False), "server", "start-dev", "--headless",
                "--ip", "127.0.0.1", "--port", str(self.port),
                "--log-level", "error",
                "--db-filename", f"{self.directory}/temporal-{self.port}.db",
                "--sqlite-pragma", "journal_mode=WAL",
                "--sqlite-pragma", "synchronous=FULL",
                "--dynamic-config-value",
                "frontend.enableServerVersionCheck=false",
                "--dynamic-config-value",
                "system.enableActivityEagerExecution=true"]

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.port), START_S)


class Restate(Server):
    """The server asks a public host for its newest version when it starts. So
    it only ever runs confined to loopback, and is reached by unix sockets."""

    name = "restate-server"
    VERSION = "1.8.1"
    # Also tried: 4 and 24 partitions, and the log provider "local".
    SETTINGS = {"DEFAULT_NUM_PARTITIONS": "1",
                "DEFAULT_JOURNAL_RETENTION": "0s",
                "ROCKSDB_PERF_LEVEL": "disable", "DISABLE_PROMETHEUS": "true",
                "DISABLE_TELEMETRY": "true", "LOG_FILTER": "error"}
    folder = ""

    @classmethod
    def install(cls, may_install: bool) -> str:
        """Returns its program."""
        machine = "arm64" if platform.machine() == "aarch64" else "x64"
        package = f"@restatedev/restate-server-linux-{machine}"
        install.npm({package: cls.VERSION}, may_install)
        return os.path.join(install.npm_directory(), "node_modules", package,
                            "bin", cls.name)

    def argv(self) -> list[str]:
        self.folder = tempfile.mkdtemp(dir=self.directory)
        self.address = f"{self.folder}/n/ingress.sock"
        return loopback.confined([
            "env", *(f"RESTATE_{k}={v}" for k, v in self.SETTINGS.items()),
            self.install(False), "--no-logo", "--listen-mode", "unix",
            "--base-dir", self.folder, "--node-name", "n"])

    def register(self, uri: str) -> bool:
        """Returns False while the service or the server is not ready."""
        admin = http.client.HTTPConnection("localhost")
        with socket.socket(socket.AF_UNIX) as admin.sock:
            admin.sock.settimeout(60)
            try:
                admin.sock.connect(f"{self.folder}/n/admin.sock")
                admin.request("POST", "/deployments", json.dumps({"uri": uri}),
                              {"content-type": "application/json"})
                return admin.getresponse().status < 300
            except OSError:
                if self.child.process.poll() is None:
                    return False
        raise Failed(f"{self.name} ended{self.child.why()}")

    def end(self) -> None:
        super().end()
        shutil.rmtree(self.folder, ignore_errors=True)
