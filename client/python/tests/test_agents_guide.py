# SPDX-License-Identifier: MIT
"""The Python examples of docs/guides/agents.md, as one program."""
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

GUIDE = Path(__file__).resolve().parents[3] / "docs/guides/agents.md"
# What the examples take for granted, and what follows them.
BEFORE = """
from pydantic_ai.models.test import TestModel
model = spare_model = TestModel()
def find_order(order: int) -> str: return "sent"
def pay_back(order: int) -> str: return "refunded"
def notify_staff(task: str, call: str | None, order: int) -> None: pass
"""
AFTER = """
test_answer()
with stint.testing(replay=True) as t:
    job = settle.delay("Refund order 7")
    t.run()
    wait = t.client.task_steps(job.id)[-1]
    t.client.signal_task(job.id, True, name=wait["name"])
    assert "refunded" in job.get()
"""


class Guide(unittest.TestCase):
    def check(self, examples: list[str], *command: str) -> None:
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "guide.py").write_text(
                "\n".join([BEFORE, *examples, AFTER]))
            done = subprocess.run(
                [sys.executable, *command, "guide.py"], cwd=folder, text=True,
                capture_output=True,
                env=dict(os.environ, OPENAI_API_KEY="none"))
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def setUp(self) -> None:
        self.examples = re.findall(r"```python\n(.*?)```", GUIDE.read_text(),
                                   re.DOTALL)

    def test_they_run(self) -> None:
        """The one that follows a stream would call a real provider."""
        self.check([one for one in self.examples if ".follow()" not in one])

    def test_they_pass_strict_mypy(self) -> None:
        self.check(self.examples, "-m", "mypy", "--strict")


if __name__ == "__main__":
    unittest.main()
