# SPDX-License-Identifier: MIT
"""Plays values.json of tests/vectors in each language, and stops a workflow in
Go that has children in the other two. The workers of flows.py, flows.mjs and
main.go run in the same folder."""

import json
import pathlib
import time
import unittest
from collections.abc import Callable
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


class Languages(unittest.TestCase):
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
