# SPDX-License-Identifier: MIT
"""A child that runs workflows as worker/PROTOCOL.md describes it, with nothing
but frames and the program stint. It notes the work of each step in the file
`did`. The work of a step fails while a file `broken-NAME` exists, whose text
ends the error."""

import collections
import hashlib
import json
import os
import socket
import struct
import subprocess
import time

ENDED = {"COMPLETED", "FAILED", "TIMEOUT", "STOPPED", "EXPIRED"}
wire = socket.socket(fileno=int(os.environ["STINT_CHILD_FD"])).makefile("rwb")


def write(**frame):
    data = json.dumps(frame, separators=(",", ":")).encode()
    wire.write(struct.pack(">I", len(data)) + data)


def read():
    wire.flush()
    head = wire.read(4)
    if not head:
        raise SystemExit
    return json.loads(wire.read(struct.unpack(">I", head)[0]))


def stint(*words):
    return subprocess.run(
        [os.environ["STINT"], *words],
        check=False,
        text=True,
        capture_output=True,
    )


class End(BaseException):
    """Ends the run with this frame."""


class StepFailed(Exception):
    pass


class Run:
    def __init__(self, frame):
        assert frame["workflows"]
        self.name, self.task = frame["run"], frame["task"]
        self.workflow = self.task.get("workflow", {"generation": 0, "steps": 0})
        self.n = 0
        self.uses = collections.Counter()
        self.journal = {}
        page = {"next": ""} if self.workflow["steps"] else {}
        while "next" in page:
            page = self.ask(op="load", detail=page["next"])
            self.journal.update((step["name"], step) for step in page["steps"])

    def post(self, **frame):
        self.n += 1
        write(type="step", run=self.name, n=self.n, **frame)

    def hear(self, kind="stepped"):
        while True:
            frame = read()
            if frame["type"] == kind and frame["run"] == self.name:
                return frame

    def ask(self, **frame):
        self.post(**frame)
        answer = self.hear()
        assert answer["n"] == self.n
        if "error" in answer:
            raise End({"type": "failed", "error": answer["error"]})
        return answer

    def key(self, name):
        t = self.task
        is_plain = self.workflow.get("unscheduled")
        scheduled = "" if is_plain else t.get("scheduled_time", "")
        text = (
            f"{t['group_name']}/{t['id']} {t.get('queued_time', '')} "
            f"{scheduled} "
            f"{self.workflow['generation']} {name}"
        )
        return hashlib.sha256(text.encode()).hexdigest()[:32]

    def do(self, name, work):
        """work(name) returns the last frame for a step that has not ended."""
        self.uses[name] += 1
        name += f"#{self.uses[name]}" if self.uses[name] > 1 else ""
        step = self.journal.get(name, {})
        if step.get("status") not in ("COMPLETED", "FAILED"):
            frame = work(name)
            step = {
                **frame.get("value", {}),
                **self.ask(name=name, **frame)["step"],
            }
        if step["status"] == "FAILED":
            raise StepFailed(step["error"])
        if step["status"] == "RETRYING":
            raise End({"type": "failed", "error": step["error"]})
        if step["status"] == "WAITING":
            raise End({"type": "again", "workflow": True})
        return step.get("result")

    def step(self, name, result):
        def work(name):
            with open("did", "a") as did:
                print(self.task["id"], name, self.key(name), file=did)
            if os.path.exists(f"broken-{name}"):
                with open(f"broken-{name}", encoding="utf-8") as file:
                    more = file.read()
                return {
                    "op": "fail",
                    "detail": "0",
                    "value": {
                        "error": f"{name} is <broken>{more}",
                        "error_class": "Broken",
                    },
                }
            return {
                "op": "complete",
                "detail": "0",
                "value": {"result": result},
            }

        return self.do(name, work)

    def sleep(self, name, ms):
        self.do(name, lambda _: {"op": "sleep", "detail": f"+{ms}"})

    def wait_for(self, name, deadline=""):
        return self.do(name, lambda _: {"op": "signal", "detail": deadline})

    def map(self, name, function, items):
        return self.do(name, lambda name: self.call(name, function, items))

    def call(self, name, function, items):
        ids = [f"{self.key(name)[:20]}-{i}" for i in range(len(items))]
        if self.journal.get(name, {}).get("status") == "REQUEUED":
            for id in ids:
                if stint("wait", id, "--timeout", "0.01").returncode:
                    stint("requeue-task", id)
        caller = self.ask(op="call", name=name, value={"count": len(ids)})[
            "caller"
        ]
        if ids and f"{name}#ids0" not in self.journal:
            for id, item in zip(ids, items):
                stint(
                    "queue-task",
                    function,
                    "--id",
                    id,
                    "--caller",
                    caller,
                    "--args",
                    json.dumps([item]),
                )
            self.ask(
                op="part",
                name=f"{name}#ids0",
                children=[f"main/{id}" for id in ids],
            )
        tasks = [
            json.loads(stint("task-status", id, "--json", "--output").stdout)
            for id in ids
        ]
        if left := [
            f"main/{t['id']}" for t in tasks if t["status"] not in ENDED
        ]:
            return {"op": "join", "children": left}
        if failed := [t["id"] for t in tasks if t["status"] != "COMPLETED"]:
            return {
                "op": "fail",
                "detail": "0 never",
                "value": {"error": f"{failed[0]} failed"},
            }
        return {
            "op": "complete",
            "detail": "0",
            "value": {"result": [t["result"] for t in tasks]},
        }


# ---- The functions ----


def decide(run):
    return run.wait_for("decision", " any=no|yes#")


def order(run, *items):
    payment = run.step("charge", {"paid": 7, "password": "secret-of-the-step"})
    run.sleep("cooling-off", 1)
    approval = run.wait_for("approval")
    labels = run.map("labels", "label", items)
    return [
        payment["paid"],
        approval,
        labels,
        run.step("ship", "a"),
        run.step("ship", "b"),
    ]


def label(run, item):
    while os.path.exists(f"hold-{item}"):
        run.sleep("held", 86400000)
    return run.step("print", item.upper())


def saga(run):
    try:
        run.step("car", 1)
        run.step("book", 1)
    finally:
        run.step("undo", 1)


def patient(run):
    return [run.wait_for("late", "+1"), run.step('a "b" \\ \u00e9', 1.5)]


def large(run, count):
    """Its values shrink to almost nothing when they are encrypted."""
    for _ in range(count):
        assert run.step("large", "x" * 200000) == "x" * 200000
    run.wait_for("go")


def frames(run, *asked):
    """Returns what the worker says to each of these frames."""
    for frame in asked:
        run.post(**frame)
    answers = sorted(
        (run.hear() for _ in asked), key=lambda answer: answer["n"]
    )
    return " ".join(
        "stored" if a.get("stored") else a.get("code") or a["step"]["status"]
        for a in answers
    )


def hasty(run, count):
    """Ends without waiting for its answers."""
    for i in range(count):
        run.post(op="complete", name=f"s{i}", detail="0", value={"result": i})


def gate(name):
    with open(f"at-{name}", "w") as note:
        print(os.getpid(), file=note)
    while not os.path.exists(f"open-{name}"):
        time.sleep(0.02)


def gated(run, name):
    gate(name)
    return run.step("behind", 1)


def flood(run):
    gate("flood")
    for i in range(34):
        run.post(op="complete", name=f"s{i}", value={"result": "x" * 500000})
    first = run.hear()
    with open("flooded", "w") as note:
        print(first["n"], first["code"], file=note)


def cancelled(run):
    """Stores its step when it is cancelled."""
    if "last" not in run.journal:
        open(f"at-{run.task['id']}", "w").close()
        run.hear("cancel")
    return run.step("last", 1)


def perform(frame):
    task = frame["task"]
    try:
        return {
            "type": "done",
            "result": globals()[task["function"]](Run(frame), *task["args"]),
        }
    except End as end:
        return end.args[0]
    except StepFailed as failure:
        return {"type": "failed", "error": str(failure), "retry": "never"}


write(
    type="hello",
    protocol=1,
    functions=[
        f.__name__
        for f in (
            decide,
            order,
            label,
            patient,
            saga,
            large,
            frames,
            hasty,
            gated,
            flood,
            cancelled,
        )
    ],
)
while (told := read())["type"] != "exit":
    if told["type"] == "run":
        write(run=told["run"], **perform(told))
    elif told["type"] == "ping":
        write(type="pong", n=told["n"])
