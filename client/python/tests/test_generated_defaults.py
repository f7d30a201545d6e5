# SPDX-License-Identifier: MIT
"""What annotations generate, or drop, on the way of a value to a workflow.
client/node/test/generated_defaults.test.mjs has the same cases."""
import asyncio
import dataclasses
import enum
import unittest
from datetime import datetime
from unittest import mock
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

from stint import current_run, task
from stint._functions.registry import handlers
from workflow_case import Case, done, note


@dataclasses.dataclass
class Line:
    sku: str
    id: UUID = dataclasses.field(default_factory=uuid4)


@dataclasses.dataclass
class Order:
    lines: list[Line]
    at: datetime = dataclasses.field(default_factory=datetime.now)
    notes: list[str] = dataclasses.field(default_factory=lambda: ["new"])


@dataclasses.dataclass
class Stamp:
    id: str | None = None

    def __post_init__(self):
        self.id = self.id or uuid4().hex


ORDER = {"lines": [{"sku": "a"}, {"sku": "b"}]}
BERLIN = datetime(2000, 3, 24, 9, tzinfo=ZoneInfo("Europe/Berlin"))


@task
def orders(order: Order, more: Line | None = None):
    order.notes.append("seen")
    note((order, more))
    current_run().wait_for("go")


@task
async def aorders(order: Order, more: Line | None = None):
    run = current_run()
    order.notes.append("seen")
    note((order, more))
    await asyncio.gather(run.step("a", int), run.wait_for("go"))


def stamp() -> Stamp:
    return {}


@task
def stamps(own: Stamp):
    run = current_run()
    note((own, run.step("stamp", stamp)))
    run.sleep("s", 0.001)
    run.wait_for("go")


def returning(kind, value, name):
    def give(_=None):
        return value()

    give.__annotations__["return"] = kind
    return task(name=name)(give)


@task
def parse() -> Order:
    return ORDER


@task
def when() -> datetime:
    return BERLIN


@task
def daily(at: datetime | None = None):
    return at is not None or current_run().start_over(BERLIN)


class Generated(Case):
    def finish(self, job):
        self.t.run()
        self.client.signal_task(job.id, name="go")
        job.get()

    def test_a_replay_gets_the_generated_defaults_of_the_arguments(self):
        for flow in orders, aorders:
            done.clear()
            job = flow.delay(ORDER, more={"sku": "c"})
            self.finish(job)
            first, replayed = done
            self.assertEqual(first, replayed)
            self.assertEqual(replayed[0].notes, ["new", "seen"])
            self.assertEqual(len({line.id for line in replayed[0].lines}), 2)
            self.assertLessEqual(set(self.steps(job, "name")), {"a", "go"})
            self.assertEqual(self.output(job), "")

    def test_a_replay_gets_what_other_code_has_generated(self):
        job = stamps.delay({})
        self.t.advance(1)
        self.finish(job)
        self.assertEqual(done, [done[0]] * 3)
        self.assertEqual(len(done[0][0].id), 32)

    def test_a_default_that_a_deployment_adds_stays_from_then_on(self):
        def deploy(kind):
            @task(name="deployed")
            def flow(line: kind):
                note(line)
                current_run().wait_for("go")
                current_run().sleep("s", 1)

            return flow

        job = deploy(dict).delay({"sku": "a"})
        self.t.run()
        with mock.patch.dict(handlers):
            del handlers["deployed"]
            deploy(Line)
            self.finish(job)
        self.assertEqual(done[1:], [Line("a", done[1].id)] * 2)

    def test_an_edit_wins_and_a_reset_generates_anew(self):
        job, own = orders.delay(ORDER), uuid4()
        self.t.run()
        edit = {"lines": [{"sku": "a"}, {"sku": "b", "id": str(own)}]}
        # Only the command line, HTTP and C can edit a task.
        with mock.patch("stint.Run.args", create=True,
                        new=property(lambda _: [edit], lambda *_: None)):
            self.finish(job)
        self.client.requeue_task(job.id, reset=True)
        self.t.run()
        first, edited, reset = (
            [line.id for line in order.lines] for order, _ in done)
        self.assertEqual(edited, [first[0], own])
        self.assertNotEqual(reset[0], first[0])

    def test_a_replay_gets_those_of_a_step_and_of_a_child(self):
        for method in "step", "call":
            def parses(run, method=method):
                note(getattr(run, method)("parse", parse))
                run.wait_for("go")

            done.clear()
            self.finish(self.queue(parses))
            first, replayed = done
            self.assertIsInstance(first, Order)
            self.assertEqual(first, replayed)

    def test_a_field_that_a_deployment_adds_to_a_value_stays_from_then_on(self):
        def pays(run):
            note([run.step("typed", give), run.step("untyped", Line, "a"),
                  *run.map("children", give, {"x", "y"})])
            run.wait_for("go")
            run.sleep("s", 1)

        old = dataclasses.make_dataclass("Line", [("sku", str)])
        old.__module__ = __name__
        with mock.patch(__name__ + ".Line", old):
            give = returning(old, lambda: old("a"), "old")
            job = self.queue(pays)
            self.t.run()
        give = returning(Line, None, "new")
        self.finish(job)
        _, deployed, replayed = done
        self.assertEqual(deployed, replayed)
        self.assertEqual(len({line.id for line in deployed}), 4)
        self.assertEqual(self.output(job), "")

    def test_those_of_children_may_need_several_parts(self):
        field = dataclasses.field(default_factory=lambda: uuid4().hex * 3000)
        long = dataclasses.make_dataclass("Long", [("id", str, field)])
        give = returning(long, dict, "long")
        self.finish(self.queue(lambda run: note(
            run.map("all", give, [1, 2, 3])) and run.wait_for("go")))
        self.assertEqual(len(done), 2)
        self.assertTrue(done[0] == done[1])

    def test_a_value_may_have_more_of_them_than_a_step_has_room_for(self):
        lines = [{"sku": "a"}] * 6000
        give = returning(list[Line], lambda: lines, "lines")

        @task
        def imports(own: list[Line]):
            note((own, current_run().step("s", give)))
            current_run().wait_for("go")

        job = imports.delay(lines)
        self.finish(job)
        self.assertTrue(len(done) == 2 and done[0] == done[1])
        self.assertEqual(self.output(job), "")

    def test_a_renumbered_enum_keeps_its_member(self):
        old, new = (enum.Enum("State", names, module=__name__)
                    for names in ("PAID LOST", "NEW PAID LOST"))
        with mock.patch(__name__ + ".State", old, create=True):
            give = returning(list[old], lambda: [old.LOST], "lost")
            job = self.queue(lambda run: note(run.step("s", give))
                             and run.wait_for("go"))
            self.t.run()
        with mock.patch(__name__ + ".State", new, create=True):
            give = returning(list[new], None, "found")
            self.finish(job)
        self.assertEqual(done, [[old.LOST], [new.LOST]])

    def test_a_renamed_field_warns(self):
        old, new = (dataclasses.make_dataclass("Line", [(name, int, 19)])
                    for name in ("vat", "tax"))
        old.__module__ = new.__module__ = __name__
        typed = [returning(list[kind], lambda: [old(7)], "vat%d" % id(kind))
                 for kind in (old, new)]
        for steps in typed, [lambda: old(7)] * 2:
            with mock.patch(__name__ + ".Line", old):
                job = self.queue(lambda run, steps=steps: run.step(
                    "s", steps[Line is new]) and run.wait_for("go"))
                self.t.run()
            with mock.patch(__name__ + ".Line", new):
                self.finish(job)
            self.assertIn("Line has changed: it ignores a stored member",
                          self.output(job))

    def test_a_replay_with_the_same_annotation_reads_a_value_once(self):
        give = returning(Stamp, Stamp, "stamp")
        job = self.queue(lambda run: run.step("s", give) and run.wait_for("go"))
        self.t.run()
        with mock.patch.object(Stamp, "__post_init__") as read:
            self.finish(job)
        self.assertEqual(read.call_count, 1)

    def test_the_result_of_a_child_is_read_once(self):
        @task
        def times() -> list[datetime]:
            return (datetime(2000, 1, day) for day in (1, 2))

        job = self.queue(lambda run: len(run.call("times", times)))
        self.assertEqual(job.get(), 2)

    def test_a_zone_that_a_task_cannot_carry_warns(self):
        job = daily.delay()
        job.get()
        self.assertIn("the time zone Europe/Berlin in the arguments of "
                      "start_over is not kept", self.output(job))
        job = self.queue(lambda run: str(run.call("when", when)))
        job.get()
        group, id = self.client.task_steps(job.id)[0]["children"][0].split("/")
        self.assertIn("in the result of a child is not kept", str(
            self.client.task_status(id, group=group, runs=True)))


if __name__ == "__main__":
    unittest.main()
