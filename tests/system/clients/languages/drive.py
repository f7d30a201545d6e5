# SPDX-License-Identifier: MIT
"""Plays children.json and values.json of tests/vectors in each language, and
stops a workflow in Go half-way. The workers of flows.py, flows.mjs and main.go
run in the same folder."""

import json
import pathlib
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import stint

VECTORS = pathlib.Path(__file__).parents[3] / "vectors"
LANGUAGES = ("python", "node", "go")
client = stint.Client()


def until(condition: Callable[[], Any]) -> None:
    end = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < end, "it does not happen"
        time.sleep(0.05)


def runs_in(name: str) -> list[str]:
    path = pathlib.Path(name)
    return path.read_text().splitlines() if path.exists() else []


def ended(id: str) -> dict[str, Any]:
    until(
        lambda: (
            client.task_status(id)["status"]
            not in ("QUEUED", "ASSIGNED", "RUNNING")
        )
    )
    return client.task_status(id, output=True)


def play(name: str, language: str, s: dict[str, Any]) -> dict[str, Any]:
    given = {
        key: s[key]
        for key in ("unique", "priority", "until", "raises")
        if key in s
    }
    if "call" in s:
        given["call"] = [name, s["call"]]
    else:
        given["map"] = [[name, item] for item in s["map"] * s.get("times", 1)]
    id = client.queue_task(language + ".flow", [given], tags=[name])
    if s.get("then") == "requeue":
        assert ended(id)["status"] == "FAILED"
        client.requeue_task(id)
    elif "then" in s:
        until(
            lambda: (
                "hang" in runs_in(name)
                and list(
                    client.list(group="children", tag=name, status="COMPLETED")
                )
            )
        )
        if s["then"] == "stop":
            client.stop_task(id)
        else:
            client.signal_task(id, name=s["until"])
    return ended(id)


class Languages(unittest.TestCase):
    def test_children(self) -> None:
        scenarios = json.loads((VECTORS / "children.json").read_text())
        trials = [
            (f"{language}-{i}", language, s)
            for i, s in enumerate(scenarios)
            for language in LANGUAGES
        ]
        with ThreadPoolExecutor(3) as threads:
            endings = [threads.submit(play, *trial) for trial in trials]
        for (name, language, s), ending in zip(trials, endings, strict=True):
            with self.subTest(s["name"], language=language):
                task, wanted = ending.result(), s.get("gives")
                if "times" in s:
                    wanted = {"results": wanted["results"] * s["times"]}
                self.assertEqual(
                    (task["status"], task["result"], len(runs_in(name))),
                    (s.get("ends", "COMPLETED"), wanted, s["runs"]),
                    task["error"],
                )
                self.assertEqual(
                    [],
                    list(
                        client.list(
                            group="children",
                            tag=name,
                            status="QUEUED,ASSIGNED,RUNNING",
                        )
                    ),
                )

    def test_values(self) -> None:
        for v in json.loads((VECTORS / "values.json").read_text()):
            for language in LANGUAGES:
                if (language, v["type"]) == ("node", "duration"):
                    continue  # It has no such type.
                for form in v["forms"]:
                    with self.subTest(language=language, form=form):
                        task = ended(
                            client.queue_task(f"{language}.{v['type']}", [form])
                        )
                        self.assertEqual(
                            task["status"], "COMPLETED", task["error"]
                        )
                        read, written = task["result"]
                        self.assertEqual(
                            read, v.get("hex", v.get("us", v.get("text")))
                        )
                        self.assertIn(repr(written), map(repr, v["forms"]))

    def test_a_workflow_in_go_is_stopped_and_undoes_its_calls(self) -> None:
        id = client.queue_task("trip")
        until(lambda: runs_in("trip"))
        client.stop_task(id)
        self.assertEqual(ended(id)["status"], "STOPPED")
        value = "[9007199254740993 9007199254740993] true"
        self.assertEqual(
            runs_in("trip"),
            [
                "hang",
                "undo pay <nil> false",
                f"undo node.integer {value}",
                f"undo python.integer {value}",
            ],
        )


unittest.main()
