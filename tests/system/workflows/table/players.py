# SPDX-License-Identifier: MIT
"""What runs the tasks of drive.py: a real worker, or a testing mode. Each has a
client for the tasks, and all work in the current folder."""

import contextlib
import json
import os
import subprocess
import time
from collections.abc import Callable
from typing import Any

from trials import WARM, Json

import stint

STINT = os.environ["STINT"]
GROUPS = ("main", "other")


class Player(contextlib.ExitStack):
    client: Any
    is_warm = False
    patience_s = 0.0  # for a stage to reach its end

    def work(self) -> None:
        """Lets the tasks go on for a moment."""
        raise NotImplementedError

    def stored(self, key: str) -> Any:
        return stint.session("chat", ttl=None).get(key)


class Worker(Player):
    """A real worker, with the Redis of $STINT_URL."""

    patience_s = float(os.environ.get("PATIENCE", "120"))

    def __init__(self, language: str, n_hanging: int, name: str) -> None:
        super().__init__()
        self.is_warm, self._n = name in WARM, 1 + (name == "turns")
        self.client, groups = stint.Client(), ["--group", ",".join(GROUPS)]
        flags = ["--concurrency", str(n_hanging + 4), "--grace", "1"]
        if self.is_warm:
            os.environ["TABLE_WARM"] = WARM[name]
            flags += ["--processes", "1"]
            flags += ["--threads", flags[1]] * (language == "python")
        if language == "go":
            self._serve, self._check = (
                ["../app", *flags],
                [*groups, "--", "../app"],
            )
        else:
            self._check = [
                *groups,
                "--" + language,
                "interpreter" + (".mjs" if language == "node" else ""),
            ]
            self._serve = [STINT, "worker", *self._check, *flags]
        subprocess.run(
            [STINT, "group", "other", "--parts", "3"],
            check=True,
            stdout=subprocess.DEVNULL,
        )
        self._start()
        self.callback(self._kill)

    def _start(self) -> None:
        with open("../worker.log", "a") as log:
            self._processes = [
                subprocess.Popen(self._serve, stdout=log, stderr=log)
                for _ in range(self._n)
            ]

    def _kill(self) -> None:
        for process in self._processes:
            process.kill()
            process.wait()

    def kill(self) -> None:
        """Kills the worker, and starts another one."""
        self._kill()
        self._start()

    def work(self) -> None:
        for process in self._processes:
            assert process.poll() is None, "the worker has ended"
        time.sleep(0.1)

    def n_running(self) -> int:
        return sum(
            row["assigned"] + row["running"] for row in self.client.stats()
        )

    def check(self) -> Json:
        done = subprocess.run(
            [STINT, "check", "--json", *self._check],
            capture_output=True,
            text=True,
        )
        assert done.stdout, done.stderr
        report = json.loads(done.stdout)
        assert done.returncode == bool(report["findings"]), done
        return report


class PythonTesting(Player):
    def __init__(self, replay: bool) -> None:
        super().__init__()
        import interpreter  # It reads a file that drive.py writes.

        self._t = self.enter_context(stint.testing(replay=replay))
        self.client = self._t.client
        interpreter.hang = lambda: self._t.skip(60)

    def work(self) -> None:
        self._t.advance(1)


class NodeTesting(Player):
    """Is its own client, whose methods are those of in_testing.mjs."""

    def __init__(self, replay: bool) -> None:
        super().__init__()
        self.client = self
        self._process = self.enter_context(
            subprocess.Popen(
                ["node", "in_testing.mjs", "replay" if replay else ""],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
        )
        self.set_parts(3, group="other")

    def __getattr__(self, name: str) -> Callable[..., Any]:
        def call(*args: Any, **options: Any) -> Any:
            answer = ask(
                self._process, [name, *args, *[options] * bool(options)]
            )
            if "error" in answer:
                raise stint.Error(answer["error"], "STATE")
            return answer.get("result")

        return call

    def work(self) -> None:
        self.advance(1)

    def stored(self, key: str) -> Any:
        return self.get(key)


def ask(process: subprocess.Popen[str], request: Any) -> Json:
    print(json.dumps(request), file=process.stdin, flush=True)
    return json.loads(process.stdout.readline())
