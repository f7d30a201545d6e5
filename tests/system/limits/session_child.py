# SPDX-License-Identifier: MIT
"""A child that adds a word to the session chat, with nothing but frames. The
second argument of its task makes it do something unusual."""

import json
import os
import pathlib
import socket
import struct
import time
from typing import Any

wire = socket.socket(fileno=int(os.environ["STINT_CHILD_FD"])).makefile("rwb")


def write(**frame: Any) -> None:
    data = json.dumps(frame).encode()
    wire.write(struct.pack(">I", len(data)) + data)
    wire.flush()


def read() -> Any:
    if not (head := wire.read(4)):
        raise SystemExit
    return json.loads(wire.read(struct.unpack(">I", head)[0]))


def add(run: str, word: str, how: str = "") -> dict[str, Any]:
    write(type="step", run=run, n=1, op="session", name="chat")
    while (answer := read())["type"] != "stepped":
        pass
    if "error" in answer:
        return {"type": "failed", "error": answer["error"], "retry": "never"}
    if how.startswith("wait"):
        write(type="output", run=run, text="waiting")
        pathlib.Path(f"at-{word}").touch()
        while not os.path.exists(f"open-{word}"):
            time.sleep(0.02)
    value: Any = {
        "none": None,
        "most": "x" * (2**20 - 2),
        "more": "x" * (2**20 - 1),
        "login": {"password": word},
    }.get(how, [*answer.get("result", []), word])
    write(type="store", run=run, name="chat", value=value)
    if how in ("failed", "again"):
        return {"type": how}
    size = len(answer.get("result", []))
    return {"type": "done", "result": "x" * 300000 if "large" in how else size}


write(type="hello", protocol=1, sessions=True)
while (told := read())["type"] != "exit":
    if told["type"] == "run":
        assert told["sessions"]
        write(run=told["run"], **add(told["run"], *told["task"]["args"]))
    elif told["type"] == "ping":
        write(type="pong", n=told["n"])
