# SPDX-License-Identifier: MIT
"""Methods as tasks, and the frozendict and lazy import of Python 3.15."""
import builtins
import dataclasses
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import stint
from stint import task
from workflow_case import Case

frozendict = getattr(builtins, "frozendict", None)


class Mailer:
    @task
    def send(self, to, what="nothing"):
        return [to, what]

    @classmethod
    @task
    def send_all(cls, to=None):
        return to

    @staticmethod
    @task
    def static(cls):
        return cls

    @task
    @staticmethod
    def static_below(self):
        return self

    @task
    def grouped(to):
        return to

    def bound(self, to):
        return to


bound = task(Mailer().bound)


@dataclasses.dataclass(frozen=True)
class Order:
    lines: object

    @task
    def count(self: Order):
        return len(self.lines)


@task
def same(value, more: dict[str, int] | None = None):
    return value


class Methods(Case):
    def test_a_method_is_not_queued(self):
        mailer = Mailer()
        for queue in (mailer.send.delay, mailer.send.options(priority=1).delay,
                      mailer.send_all.delay,
                      lambda *args: mailer.send.schedule("s", "@daily", *args)):
            with self.assertRaisesRegex(stint.Refused, "of Mailer.*static"):
                queue("ann", "invoice")
        for fn in (lambda run: run.call("c", mailer.send, "ann", "invoice"),
                   lambda run: run.map("m", mailer.send_all, ["ann"]),
                   lambda run: run.undo("u", mailer.send, "ann", "invoice")):
            self.assertIn("of Mailer", self.failure(self.queue(fn)).error)
        self.assertEqual({one["function"] for one in self.client.list()},
                         {"flow"})

    def test_a_method_that_is_queued_by_name_fails(self):
        id = self.client.queue_task("send", ["ann", "invoice"])
        with self.assertRaisesRegex(stint.TaskFailed, "of Mailer.*static"):
            self.client.results([id])

    def test_what_needs_no_object_works(self):
        for fn in (Mailer.static, Mailer().static, Mailer.static_below,
                   Mailer.grouped, bound):
            self.assertEqual(fn.delay("ann").get(), "ann")
        self.assertEqual(Order.count.delay(Order([1, 2])).get(), 2)
        self.assertEqual(Mailer().send("ann", "invoice"), ["ann", "invoice"])
        self.assertEqual(self.queue(lambda run: run.step(
            "s", Mailer().send, "ann")).get(), ["ann", "nothing"])


@unittest.skipUnless(frozendict, "needs Python 3.15")
class FrozenDicts(Case):
    def test_arguments_and_options(self):
        one = frozendict(b=frozendict(c=1), a=[2])
        self.assertEqual(same.delay(one, frozendict(x=1)).get(), one)
        id = self.client.queue_task("same", vars=frozendict(value=one),
                                    context=one, limits=["api"],
                                    costs=frozendict(api=2))
        self.assertEqual(self.client.results([id]), [one])
        unique = same.options(unique=True)
        self.assertEqual(unique.delay(one).id,
                         unique.delay({"a": [2], "b": {"c": 1}}).id)
        self.assertRaises(stint.Refused, same.delay, frozendict({1: 2}))

    def test_an_annotation_brings_one_back(self):
        @task
        def kind_of(one: frozendict[str, int]):
            return type(one).__name__

        self.assertEqual(kind_of.delay(frozendict(a=1)).get(), "frozendict")

    def test_values_of_a_workflow(self):
        one = frozendict(a=1)

        def flow(run):
            run.save(one)
            run.emit(one)
            assert run.step("plain", lambda: one) == one
            rich = frozendict(order=Order(one), keys={one: 1}, members={one})
            read = run.step("rich", lambda: rich)
            run.sleep("replay", 1)
            assert read == rich and hash(read["order"])
            return frozendict(child=run.call("child", same, one),
                              signal=run.wait_for("go"))

        job = self.queue(flow)
        self.client.signal_task(job.id, one, name="go")
        self.assertEqual(job.get(), {"child": one, "signal": one})


RECEIPT = """
import dataclasses
@dataclasses.dataclass
class Receipt:
    cents: int
"""
REPLAY = """
import sys
lazy import unrelated
%s
from stint._workflows.values.tagged_values import untagged
def read(path):
    return untagged("pay", {"$stint": ["instance", path, [], {"cents": 5}]}, [])
assert type(read(%r)).__name__ == "Receipt"
assert "unrelated" not in sys.modules
lazy import broken
assert type(read("undeclared.Receipt")).__name__ != "Receipt"
assert type(read("shop.undeclared.Receipt")).__name__ != "Receipt"
assert not {"undeclared", "shop.undeclared"} & sys.modules.keys()
"""


@unittest.skipUnless(frozendict, "needs Python 3.15")
class LazyImports(unittest.TestCase):
    def test_a_new_process_finds_the_class_by_what_is_declared(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "shop").mkdir()
        for name, text in {
                "payments": RECEIPT, "undeclared": RECEIPT, "unrelated": "",
                "broken": "raise OSError", "billing": "import payments",
                "shop/__init__": "", "shop/models": RECEIPT,
                "shop/undeclared": RECEIPT,
                "shop/api": "from . import models"}.items():
            (folder / (name + ".py")).write_text(text)
        for declared, path in (
                ("lazy import payments", "payments.Receipt"),
                ("lazy from payments import Receipt", "payments.Receipt"),
                ("lazy import billing", "payments.Receipt"),
                ("lazy import shop.models", "shop.models.Receipt"),
                ("lazy from shop import api", "shop.models.Receipt")):
            with self.subTest(declared):
                subprocess.run(
                    [sys.executable, "-c", REPLAY % (declared, path)],
                    cwd=folder, check=True)
