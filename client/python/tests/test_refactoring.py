# SPDX-License-Identifier: MIT
"""What a replay gets after a deployment has moved a class, has put the function
of a step into a lambda, or has made a loop start over."""
import asyncio
import enum
import sys
import types
import unittest
from decimal import Decimal
from functools import partial
from http import HTTPStatus
from typing import TypedDict
from unittest import mock

from stint import StepFailed, task
from workflow_case import Case, body, done, note


class Status(enum.Enum):
    PAID = "paid"


def prices() -> list[Decimal]:
    return [Decimal("9.90")]


class Answer(TypedDict):
    status: HTTPStatus


@task(retry_failed=1)
def answers_at_last() -> Answer:
    note("asked")
    if len(done) % 2:
        raise ConnectionError
    return {"status": HTTPStatus.OK}


def module(name, source):
    made = types.ModuleType(name)
    exec(source, vars(made))
    return made


def throw(error):
    raise error


class Refactoring(Case):
    def paused(self, fn):
        job = self.queue(lambda run: (fn(run), run.sleep("s", 1)))
        self.t.run()
        return job

    def test_a_lambda_keeps_the_annotation_of_the_stored_value(self):
        job = self.paused(lambda run: run.step("p", prices))
        body.side_effect = lambda run: repr(run.step("p", lambda: prices()))
        self.assertEqual(job.get(), "[Decimal('9.90')]")

    def test_in_a_thread_an_enum_stays_its_value_as_released(self):
        size, seen = enum.Enum("Size", {"BIG": "big"}, type=str), []

        def sizes(value) -> list[size]:
            return value

        async def reads(run, value):
            seen.append(await run.step("s", asyncio.to_thread, sizes, value))
            await run.sleep("pause", 1)

        job = self.queue(partial(reads, value=[size.BIG]))
        job.get()
        self.assertEqual([f"{one[0]}" for one in seen], ["big", "big"])
        self.assertIn("to_thread hides an annotation", self.output(job))

    def test_each_way_to_a_thread_keeps_the_retries(self):
        fn = answers_at_last

        async def asks(run):
            for words in [(fn,), (asyncio.to_thread, fn),
                          (partial(asyncio.to_thread, fn),),
                          (asyncio.get_running_loop().run_in_executor, None, fn)
                          ]:
                await run.step("ask", *words)
            await run.sleep("pause", 1)

        job = self.queue(asks)
        job.get()
        self.assertEqual(len(done), 8)
        self.assertEqual(self.steps(job, "result")[:4], ["{'status': 200}"] * 4)

    def test_a_typed_dict_is_read(self):
        class Stamp(TypedDict):
            status: HTTPStatus
            price: Decimal

        @task
        def kind_of(stamp: Stamp):
            return type(stamp["status"]).__name__

        stamp = {"status": HTTPStatus.OK, "price": Decimal(1)}
        self.assertEqual(kind_of.delay(stamp).get(), "HTTPStatus")

    def test_a_child_keeps_that_enum(self):
        kind = self.queue(lambda run: type(
            run.call("c", answers_at_last)["status"]).__name__)
        self.assertEqual(kind.get(), "HTTPStatus")

    def test_an_annotation_that_is_gone_warns(self):
        job = self.paused(lambda run: run.step("p", prices))
        body.side_effect = lambda run: run.step("p", list)
        with mock.patch.dict(globals(), prices=None):
            self.assertEqual(job.get(), ["9.90"])
        self.assertIn("step p was stored by the annotation of",
                      self.output(job))

    def test_an_enum_whose_class_is_gone_cannot_be_compared(self):
        job = self.paused(lambda run: run.step("p", lambda: Status.PAID))
        body.side_effect = lambda run: run.step("p", list) == "other"
        with mock.patch.dict(globals(), Status=None):
            self.assertIn("has not loaded that class", str(self.failure(job)))

    def test_a_loop_does_not_start_over_before_its_stored_rounds(self):
        def bills(last, run, month=1):
            while True:
                run.step(f"bill-{month}", note, month)
                run.sleep(f"wait-{month}", 10)
                month += 1
                if month > last:
                    run.start_over(month)

        job = self.queue(partial(bills, 99))
        self.t.advance(25)
        body.side_effect = partial(bills, 1)
        self.assertIn("start_over would forget step bill-2",
                      self.failure(job).error)
        body.side_effect = partial(bills, 3)
        self.client.requeue_task(job.id)
        self.t.advance(15)
        self.assertEqual(done, [1, 2, 3, 4, 5])

    def test_nor_with_any_names_or_behind_a_new_step(self):
        job = self.queue(lambda run: [run.step("ann", int), run.step("bo", int),
                                      run.sleep("nap", 9)], retry_failed=1)
        self.t.run()
        body.side_effect = lambda run, n=0: n or [
            run.step("ann", int), run.step("sum", int), run.start_over(7)]
        self.assertIn("would forget step bo", self.failure(job).error)
        self.client.requeue_task(job.id, from_step="bo")
        self.assertEqual(job.get(), 7)

    def test_nor_behind_a_new_pause(self):
        def bills(n, run, is_again=False):
            for month in range(0 if is_again else n):
                run.step("bill", int)
                run.sleep(name.format(month), 10)
            return is_again or run.sleep("rest", 1) or run.start_over(True)

        for name in "wait", "wait-{}":
            job = self.queue(partial(bills, 9))
            self.t.advance(25)
            body.side_effect = partial(bills, 1)
            self.assertIn("forget step bill#2", self.failure(job).error, name)
            body.side_effect = partial(bills, 3)
            self.client.requeue_task(job.id)
            self.assertIs(job.get(), True)

    def test_a_step_and_its_wait_can_be_removed_before_a_pause(self):
        job = self.paused(lambda run: run.step("trial", int))
        body.side_effect = lambda run, n=0: n or [run.sleep("month", 9),
                                                  run.start_over(7)]
        self.assertEqual(job.get(), 7)

    def test_a_loop_of_waits_does_not_forget_its_signals(self):
        job = self.queue(lambda run: [run.wait_for("add") for _ in range(9)])
        for _ in range(3):
            self.client.signal_task(job.id, name="add")
        self.t.run()
        body.side_effect = lambda run: run.wait_for("add") and run.start_over()
        self.client.signal_task(job.id, name="add")
        self.assertIn("would forget step add#2", self.failure(job).error)

    def test_an_earlier_step_and_the_last_sleep_can_be_removed(self):
        job = self.paused(lambda run: [run.step(one, int)
                                       for one in ("a-b", "a")])
        body.side_effect = lambda run, n=0: n or [run.step("a", int),
                                                  run.start_over(7)]
        self.assertEqual(job.get(), 7)

    def moved(self, before, after):
        """Returns whether a replay takes old.Declined for new.Declined."""
        old, new = module("old", before), module("new", after)

        def pays(run):
            try:
                run.step("pay", throw, old.Declined())
            except StepFailed as e:
                return isinstance(e.cause, new.Declined)

        with mock.patch.dict(sys.modules, old=old):
            job = self.paused(pays)
        body.side_effect = pays
        with mock.patch.dict(sys.modules, new=new):
            return job.get()

    def test_an_exception_that_has_moved_is_known_by_its_name_and_base(self):
        both = "class Pay(OSError): pass\nclass Declined(Pay): pass"
        self.assertTrue(self.moved(both, both))
        self.assertFalse(self.moved(both, "class Declined(OSError): pass"))


if __name__ == "__main__":
    unittest.main()
