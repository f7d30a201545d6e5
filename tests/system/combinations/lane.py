# SPDX-License-Identifier: MIT
"""Runs its share of the trials, one at a time. Run: lane.py NUMBER FOLDER, with
servers at FOLDER/plain/redis.sock and FOLDER/encrypted/redis.sock."""

import functools
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

import cases
import differences
import interfaces
import redis
import stint
import stored
from cases import Case, Setting
from interfaces import PATIENCE_S, STINT, Json, Refusal
from lossy import Proxy
from stint._queueing.parents import deliver

ENDED = ("COMPLETED", "FAILED", "TIMEOUT", "STOPPED", "EXPIRED")
START_S = 120
KEY_BYTES = 64
RUNS_MAX = 4  # A task that wants more is stopped.
WAKE_S = 15  # A client that is not woken looks at its task after 20 s.
FAULTS_MAX = int(os.environ.get("FAULTS", "5"))


def until(
    what: str, condition: Callable[[], Any], most_s: int = PATIENCE_S
) -> Any:
    began = time.monotonic()
    while not (value := condition()):
        waited = time.monotonic() - began
        assert waited < most_s, what
        time.sleep(min(0.0005 + waited / 4, 0.05))
    return value


def in_thread(call: Callable[[], Any]) -> Future[Any]:
    """The future gets the result, or the code of a refusal."""

    def run() -> None:
        try:
            future.set_result(call())
        except Exception as why:
            future.set_exception(why)

    future: Future[Any] = Future()
    threading.Thread(target=run, daemon=True).start()
    return future


def function_of(case: Case, s: Setting) -> str:
    """Returns the options of the trial's function as JSON."""
    return json.dumps({name: case.options[name] for name in s.on_function})


class Fleet:
    """A Redis with its workers, and each interface for each link."""

    def __init__(self, folder: pathlib.Path, functions: set[str]) -> None:
        self.names = {
            text: "work%d" % i for i, text in enumerate(sorted(functions))
        }
        (folder / "functions.json").write_text(
            json.dumps(
                {name: json.loads(text) for text, name in self.names.items()}
            )
        )
        url = f"unix://{folder}/redis.sock"
        self.env = {
            **os.environ,
            "STINT_URL": url,
            "FUNCTIONS": f"{folder}/functions.json",
        }
        self.log = open(f"{folder.parent}-{folder.name}.log", "w")
        self.folder = folder
        self.proxy = Proxy(f"{folder}/lossy.sock", f"{folder}/redis.sock")
        if folder.name == "encrypted":
            self.env["STINT_KEY_FILE"] = f"{folder}/keys"
            self.command("key", "add")
        lossy = {**self.env, "STINT_URL": f"unix://{folder}/lossy.sock"}
        self.server = redis.from_url(url, decode_responses=True)
        self.client = stint.Client(url)
        self.interface = functools.cache(
            lambda name, link: interfaces.ALL[name](
                lossy if link == "lossy" else self.env
            )
        )
        self.n_handed = 0
        for (_, parts), group in stored.GROUPS.items():
            if parts > 1:
                self.command("group", group, "--parts", str(parts))
            self.client.set_limit("slots", running=2, group=group)
            self.client.set_limit("paced", rate=10**6, per=1, group=group)
        # An idle worker offers a slot to each part, if it has so many.
        for groups, slots, env in (
            ("main,main3", "8", self.env),
            ("flows", "1", lossy),
            ("full,full3,occupied", "1", self.env),
        ):
            interfaces.start(
                env,
                STINT,
                "worker",
                "--python",
                "functions",
                "--group",
                groups,
                "--concurrency",
                slots,
                "--threads",
                slots,
                "--processes",
                "1",
                "--heartbeat",
                "20",
                stdout=self.log,
                stderr=self.log,
            )
        until(
            "the workers declare no functions",
            lambda: all(
                self.server.hlen(base + ":functions") > len(self.names)
                for bases in stored.BASES.values()
                for base in bases
            ),
            START_S,
        )
        until(
            "the idle worker offers nothing",
            lambda: self.server.exists("{stint:main}:idle"),
            START_S,
        )
        self.of_workers = stored.kinds_of_workers(self.server)
        threading.Thread(
            target=self.deliver, args=(stint.Client(url),), daemon=True
        ).start()

    def deliver(self, client: stint.Client) -> None:
        """Delivers messages as the reaper does, which would take many
        seconds with the long heartbeat."""
        while True:
            time.sleep(0.03)
            for key in self.server.keys("*}:messages"):
                deliver(
                    client._link,
                    key[len("{stint:") : -len("}:messages")],
                    answers=True,
                )

    def command(self, *words: str) -> None:
        subprocess.run(
            [STINT, *words],
            env=self.env,
            check=True,
            stdout=self.log,
            stderr=self.log,
        )


class Trial:
    """Takes one task through its life, and notes all that a user sees of it."""

    def __init__(
        self, fleet: Fleet, case: Case, s: Setting, dice: random.Random
    ) -> None:
        self.fleet, self.case, self.s, self.dice = fleet, case, s, dice
        self.interface = fleet.interface(s.interface, s.link)
        self.group = stored.GROUPS[s.is_full, s.parts]
        self.token = stint.id_for("t%d" % dice.getrandbits(40), "acme")
        self.options = json.loads(
            json.dumps(case.options).replace(cases.FRESH, self.token)
        )
        self.task = {
            "function": fleet.names[function_of(case, s)],
            "args": [case.work, self.token],
            **{
                name: value
                for name, value in self.options.items()
                if name not in s.on_function
            },
            **({"group_name": self.group} if self.group != "main" else {}),
        }
        self.has_session = cases.SESSION in self.options.get("limits", [])
        self.seen: Json = {}
        self.helpers: list[str] = []
        self.pipe: Any = None
        self.id = self.base = ""

    def tasks(self) -> dict[str, str]:
        """Returns the key of the part of each task, by its id."""
        pipe = self.fleet.server.pipeline()
        for base in stored.BASES[self.group]:
            pipe.hkeys(base + ":task")
        return {
            id: base
            for base, ids in zip(stored.BASES[self.group], pipe.execute())
            for id in ids
            if "@" not in id
        }

    def lose_a_reply(self) -> None:
        if self.s.link == "lossy":
            self.fleet.proxy.countdown = self.dice.choice([1, 1, 1, 2])

    def act(self, verb: str, *more: int) -> None:
        self.lose_a_reply()
        self.interface.act(verb, self.group, self.id, *more)

    def prepare(self) -> None:
        """Queues what the task has to wait for, and occupies the worker."""
        client, plain = self.fleet.client, self.fleet.names["{}"]
        for id in self.options.get("depends_on", []):
            self.helpers.append(
                client.queue_task(
                    plain, ["return", 0], id=id, group=self.group, disabled=True
                )
            )
        if batch := self.options.get("after_batch"):
            self.helpers.append(
                client.queue_task(
                    plain,
                    ["return", 0],
                    batch=batch,
                    group=self.group,
                    disabled=True,
                )
            )
            client.close_batch(batch)
        # Even a full worker takes tasks ahead if its last runs were short.
        if cases.DEEDS[self.case.deed]:
            client.pause_group(self.group)
        if self.s.is_full:
            os.mkfifo(fifo := f"{self.fleet.folder}/{self.token}")
            client.queue_task("occupy", [fifo], group="occupied")
            self.pipe = open(fifo, "wb")  # It opens when the run has begun.

    def release(self) -> None:
        if self.pipe and not self.pipe.closed:
            if cases.DEEDS[self.case.deed]:
                self.fleet.client.resume_group(self.group)
            self.pipe.close()

    def queue(self) -> Future[str]:
        def is_there() -> bool:
            is_done = answer.done()
            for id, base in self.tasks().items():
                if id not in self.helpers:
                    self.id, self.base = id, base
            return bool(self.id or is_done)

        if differences.may_repeat_queueing(self.case, self.s):
            self.lose_a_reply()
        answer = in_thread(
            lambda: self.interface.queue(self.task, self.s.waits)
        )
        if not self.s.waits:
            answer.result()
        until("the task is not queued", is_there)
        if not differences.may_repeat_queueing(self.case, self.s):
            with self.interface.queueing:  # No reply to it may get lost.
                pass
        if not self.id or not self.s.waits:
            assert answer.result() == self.id, "the client has another id"
        return answer

    def before_the_run(self) -> None:
        deed = self.case.deed
        if deed == "stop":
            self.act("stop_task")
        elif deed == "pause":
            self.act("disable_task")
            self.act("set_priority", 3)
            self.act("enable_task")
        elif deed == "queue again":
            self.fleet.proxy.countdown = 0
            if differences.may_repeat_queueing(self.case, self.s):
                self.lose_a_reply()
            try:
                self.seen["is the same"] = (
                    self.interface.queue(self.task, False) == self.id
                )
            except Refusal:
                self.seen["is the same"] = None
            for id in self.tasks().keys() - {self.id, *self.helpers}:
                self.fleet.client.delete_task(id, group=self.group)

    def state(self) -> tuple[str, str] | None:
        """Returns status and record, if the task needs help or has ended."""
        record = self.fleet.server.hget(
            self.base + ":state", self.id
        ) or "QUEUED 0 - - %d" % (
            self.fleet.server.zscore(self.base + ":queued", self.id) or 0
        )
        status, _, token, _, due = record.split()[:5]
        self.fleet.n_handed += token.startswith("h")
        if self.options.get("stop_time") == "-1h" and " late=" not in record:
            return (status, record) if status in ENDED else None
        is_stuck = status == "QUEUED" and (
            " disabled=" in record
            or " wait=" not in record
            and int(due) > time.time() * 1000 + 30000
        )
        return (status, record) if is_stuck or status in ENDED else None

    def see_to_the_end(self) -> str:
        """Enables the task, and lets each run begin at once."""
        for n_runs in range(RUNS_MAX + 2):
            try:
                status, record = until("the task does not end", self.state)
            except AssertionError as why:
                raise AssertionError(
                    why, self.fleet.client.why(self.id, group=self.group)
                ) from None
            if status in ENDED:
                return status
            self.act(
                "enable_task"
                if " disabled=" in record
                else "run_now"
                if n_runs < RUNS_MAX
                else "stop_task"
            )
        return until("the task does not stop", self.state)[0]

    def live(self) -> None:
        self.prepare()
        try:
            answer = self.queue()
        except Refusal as why:
            assert why.args[0] == "INVALID" and not self.tasks().keys() - {
                *self.helpers
            }, why
            self.seen["is refused"] = True
            return
        # These tasks do not wait for a full worker.
        is_held = (
            "broadcast" not in self.options
            and self.options.get("stop_time") != "-1h"
        )
        if self.s.is_full and self.dice.random() < 0.3:
            self.check_data()
        if is_held and self.case.deed == "delete":
            self.act("delete_task")
            assert self.id not in self.tasks(), "the task is still there"
            return
        if is_held:
            self.before_the_run()
        self.release()
        for id in self.helpers:
            self.fleet.client.enable_task(id, group=self.group)
        status = self.see_to_the_end()
        if self.s.waits:
            assert answer.result(WAKE_S) == status, (
                f"the client has got {answer.result()}"
            )
        if self.case.deed == "requeue":
            self.act("requeue_task")
            self.see_to_the_end()
        self.seen.update(
            self.comparable(self.interface.status(self.group, self.id))
        )
        if self.has_session:
            self.seen["session"] = self.session().get("result")
        self.check_size()

    def session(self, *more: str) -> Json:
        words = "session", cases.SESSION, "--json", "--group", self.group, *more
        return json.loads(
            subprocess.check_output([STINT, *words], env=self.fleet.env)
        )

    def comparable(self, status: Json) -> Json:
        del status["next_run_time"]  # The task has no next run.
        for name in "id", "function", "group_name", "worker":
            status[name] = bool(status[name])
        for name in [name for name in status if name.endswith("_time")]:
            status[name] = bool(status[name])
        if status["task_name"] == self.task["function"]:
            status["task_name"] = None
        status["output"] = bool(
            status["output"]
        )  # A traceback names the function.
        status["limits"] = sorted(status["limits"] or [])
        status["costs"] = {
            name.partition("/")[0]: n
            for name, n in (status["costs"] or {}).items()
        }
        text = json.dumps(status).replace(self.token, cases.FRESH)
        return json.loads(
            re.sub(r'"unique": "(acme@)?[0-9a-f]{40}"', '"unique": true', text)
        )

    def check_data(self) -> dict[str, int]:
        keys = stored.bytes_by_key(self.fleet.server, self.group)
        faults = stored.fsck(self.fleet.server, self.base, keys)
        assert not faults, faults
        return keys

    def check_size(self) -> None:
        for id in self.helpers:
            self.fleet.client.wait([id], PATIENCE_S, group=self.group)
            self.fleet.client.delete_task(id, group=self.group)
        until(
            "messages stay", lambda: not self.fleet.server.keys("*}:messages")
        )
        before, counted = (
            self.check_data(),
            stored.counted_size(self.fleet.server, self.base),
        )
        self.fleet.client.delete_task(self.id, group=self.group)
        after = stored.bytes_by_key(self.fleet.server, self.group)
        # Usually other tasks remain in a shared key, which then stays.
        freed = {
            key: before[key]
            - after.get(key, 0 if self.id in key else KEY_BYTES)
            for key in stored.of_tasks(before, self.fleet.of_workers)
        }
        total = sum(max(size, 0) for size in freed.values())
        assert total / 2 <= counted <= total * 2, (
            f"{counted} bytes are counted for {freed}"
        )

    def clean_up(self) -> None:
        self.release()
        self.fleet.proxy.countdown, client = 0, self.fleet.client
        for id in self.tasks():
            until(
                "a task cannot be deleted",
                lambda id=id: (
                    client.act("stop", ids=[id], group=self.group)
                    and not client.act("delete", ids=[id], group=self.group)[
                        "failed"
                    ]
                    or id not in self.tasks()
                ),
            )
        if self.has_session:
            self.session("--delete")
        for name in "batch", "after_batch":
            if name in self.options and (name == "after_batch" or self.id):
                client.delete_batch(self.options[name])

    def run(self) -> Json:
        try:
            self.live()
        finally:
            self.clean_up()
        left: list[str] = []

        def is_clean() -> bool:
            left[:] = stored.of_tasks(
                stored.bytes_by_key(self.fleet.server, self.group),
                self.fleet.of_workers,
            )
            return not left

        try:
            until("keys are left", is_clean)
        except AssertionError as why:
            self.fleet.server.delete(*left)
            raise AssertionError(f"{why}: {left}") from None
        return self.seen


def run_case(
    plain: Fleet,
    encrypted: Fleet,
    case: Case,
    settings: list[Setting],
    dice: random.Random,
) -> bool:
    earlier: list[tuple[Setting, Json, set[str]]] = []
    for s in settings:
        try:
            seen = Trial(
                encrypted if s.link == "encrypted" else plain, case, s, dice
            ).run()
            unequal = differences.unequal_fields(case, s)
            for other, its, its_unequal in earlier[:1] + earlier[-1:]:
                pairs = {
                    name: (seen.get(name, ...), its.get(name, ...))
                    for name in {*seen, *its} - unequal - its_unequal
                    if seen.get(name, ...) != its.get(name, ...)
                }
                assert not pairs, f"{pairs} here and in\n{other}"
            earlier.append((s, seen, unequal))
        except Exception:
            print(
                f"FAILED: {case}\n{s}\n{traceback.format_exc(-2)}", flush=True
            )
            return False
    return True


def main() -> None:
    number, seed = int(sys.argv[1]), int(os.environ["SEED"])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    drawn = [
        (
            case,
            [*dict.fromkeys(differences.possible(case, s) for s in settings)],
        )
        for case, settings in cases.trials(
            seed, [*interfaces.ALL], "LONG" in os.environ
        )
        if re.search(os.environ.get("ONLY", ""), str(case))
    ]
    drawn.sort(key=lambda one: -len(one[1]))  # The lanes then get equal shares.
    drawn = drawn[number :: int(os.environ["LANES"])]
    functions = {
        "{}",
        *(function_of(case, s) for case, settings in drawn for s in settings),
    }
    plain, encrypted = (
        Fleet(pathlib.Path(sys.argv[2], name), functions)
        for name in ("plain", "encrypted")
    )
    dice, n_faults = random.Random(f"{seed} {number}"), 0
    for case, settings in drawn:
        n_faults += not run_case(plain, encrypted, case, settings, dice)
        if n_faults == FAULTS_MAX:
            break
    print(
        f"lane {number}: {len(drawn)} cases, "
        f"{sum(len(one) for _, one in drawn)} trials, "
        f"{plain.proxy.n_lost} lost replies, {plain.n_handed} tasks handed over"
    )
    plain.command("fsck")
    encrypted.command("fsck")
    assert (
        "ONLY" in os.environ
        or n_faults
        or plain.proxy.n_lost
        and plain.n_handed
    )
    sys.exit(n_faults > 0)


main()
