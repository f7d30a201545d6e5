# SPDX-License-Identifier: MIT
"""What a step shares with its workflow: data, transactions and rows."""
import asyncio
import io
import sqlite3
import time
import unittest
from collections import UserDict, UserList
from dataclasses import dataclass, field
from functools import cached_property, partial, wraps
from threading import Semaphore

from stint import current_run, task
from workflow_case import Case


@dataclass(init=False)
class ExpiredRow:
    name: str

    def __getattr__(self, name):
        raise (RuntimeError if name == "name" else AttributeError)(name)


@dataclass
class Agent:
    messages: list = field(default_factory=list)

    def think(self):
        self.messages.append("hm")


class Order:
    payment = None

    def __init__(self):
        self.cache, self.label = {}, ""

    def print(self):
        self.label = "A1"

    def charge(self):
        self.payment = "paid"

    @cached_property
    def total(self):
        return 5

    def look(self):
        self.cache[1], self._client = self.total, object()
        self.token = "fetched"


class Trip:
    def __init__(self):
        self.booked, self.total, self.status = [], 0, "new"

    def pay(self):
        self.status = "paid"

    def note(self):
        self._undo = ["hotel"]

    def price(self):
        self.total = 42

    def book(self):
        self.booked.append("hotel")

    def go(self, run, method):
        run.step("s", getattr(self, method))


def rebinds(run):
    total = 0

    def add():
        nonlocal total
        total += 1
    run.step("s", add)


def appends(run):
    messages = []
    run.step("s", lambda: messages.append("hm"))


def helps(run, call):
    booked = []

    def book():
        booked.append("car")
    run.step("s", *call, lambda: book())


def plans(run, is_wrapped, make=Trip):
    trip = make()
    run.step("s", (lambda: trip.book()) if is_wrapped else trip.book)


def logged(run, name, fn, *args):
    start = time.time()
    return run.step(name, lambda: [fn(*args), time.time() - start])


def decorated(inner):
    return wraps(inner)(lambda: inner())


class Mailer:
    def __init__(self, to):
        self.to = to

    def send(self):
        return self.to


def prices(run):
    trip = Trip()
    logged(run, "s", lambda: trip.price())


def pay(order):
    order["lines"][0]["paid"] = True


class Changes(Case):
    def outputs(self, fn):
        """Returns those of the first run and of a replay."""
        job = self.queue(lambda run: [fn(run), run.sleep("nap", 1)])
        job.get()
        self.assertNotIn("changed", self.client.task_steps(job.id)[0])
        return [run["output"] or "" for run in self.runs(job)]

    def test_a_change_warns_in_the_first_run_and_in_a_replay(self):
        for words, fn in [
                ("the variable total", rebinds),
                ("the variable messages", appends),
                ("the variable booked", partial(helps, call=[])),
                ("the variable booked", partial(helps, call=[lambda f: f()])),
                ("a list among its arguments",
                 lambda run: run.step("s", partial(list.append, [], 1))),
                ("its Agent", lambda run: run.step("s", Agent().think)),
                ("its Order", lambda run: run.step("s", Order().charge)),
                ("its Order", lambda run: run.step("s", Order().print)),
                ("a Trip among its arguments", lambda run: run.step(
                    "s", setattr, Trip(), "token_usage", 7)),
                ("its Trip", lambda run: run.step("s", Trip().book)),
                ("its Trip", lambda run: Trip().go(run, "book")),
                ("its Trip", lambda run: Trip().go(run, "price")),
                ("a Trip among its arguments",
                 lambda run: run.step("s", Trip.book, Trip())),
                ("its Trip", lambda run: run.step("s", Trip().pay)),
                ("its Trip", partial(plans, is_wrapped=False)),
                ("the variable trip", partial(plans, is_wrapped=True)),
                ("its Trip", lambda run: run.step("s", Trip().price)),
                ("its Trip", lambda run: run.step("s", Trip().note)),
                ("the variable trip", prices),
                ("its Trip", lambda run: logged(run, "s", Trip().price)),
                ("a list among its arguments",
                 lambda run: logged(run, "s", list.append, [], 1)),
                ("its UserDict", lambda run: run.step(
                    "s", UserDict().setdefault, 1)),
                ("its UserList", lambda run: run.step(
                    "s", UserList().append, 1)),
                ("its list", lambda run: run.step("s", [].append, 1)),
                ("a dict among its arguments", lambda run: run.step(
                    "s", pay, order={"lines": [{"paid": False}]}))]:
            with self.subTest(words):
                first, replay = self.outputs(fn)
                self.assertIn("step s has changed %s." % words, first)
                self.assertEqual(replay, first)

    def test_a_change_from_a_comprehension_or_a_branch_warns(self):
        @task
        async def fills(has_branches):
            run, found = current_run(), {}

            def fill(i):
                found[i] = i

            async def branch(i):
                await run.step(f"s{i}", fill, i)

            await asyncio.gather(*[
                branch(i) if has_branches else run.step(f"s{i}", fill, i)
                for i in range(2)])

        for job in map(fills.delay, (False, True)):
            job.get()
            self.assertIn("has changed the variable found", self.output(job))

    def test_a_method_of_another_row_warns_as_another_argument_does(self):
        def pays(run):
            order = Order()
            order.id = self.passed()
            run.step("pay", order.look)

        first, replay = self.outputs(pays)
        self.assertEqual(first, "")
        self.assertIn("other arguments", replay)

    def test_another_item_warns_however_it_is_wrapped(self):
        def outputs(mails, *items):
            rest = iter(items)
            return self.outputs(lambda run: mails(run, next(rest)))

        for mails in (lambda run, to: logged(run, "s", lambda: to),
                      lambda run, to: logged(run, "s", str, to),
                      lambda run, to: logged(run, "s", Mailer(to).send),
                      lambda run, to: run.step("s", Mailer(to).send),
                      lambda run, to: run.step("s", decorated(lambda: to))):
            self.assertIn("other arguments", outputs(mails, "a", "b")[1])
            self.assertEqual(outputs(mails, "a", "a"), ["", ""])

    def test_a_loop_warns_once_of_its_change(self):
        first, _ = self.outputs(lambda run: [
            run.step(f"s{n}", [].append, n) for n in range(3)])
        self.assertEqual(first.count("has changed"), 1)

    def test_a_wrapper_warns_if_it_hides_the_retries_of_a_task(self):
        retried = task(name="retried", retry_failed=2)(lambda: 1)

        def wrapper():
            return retried()

        self.assertIn("or a wrapper, and so without its timeout",
                      self.outputs(lambda run: run.step("s", wrapper))[0])
        wraps(retried)(wrapper)
        self.assertFalse(any(self.outputs(lambda run: run.step("s", wrapper))))

    def test_a_change_before_a_failure_warns(self):
        job = self.queue(lambda run: run.step(
            "s", lambda undos: undos.append("car") or 1 / 0, []))
        self.failure(job)
        self.assertIn("step s has changed a list", self.output(job))

    def test_reading_and_the_variables_of_others_do_not_warn(self):
        calls, circle = [], [list(range(100_000))]
        circle.append(circle)
        fake = Trip()

        def reads(run):
            agent = Agent(["hello"])
            run.step("a", lambda: calls.append(len(agent.messages)))
            run.step("b", len, circle)
            run.step("c", Order().look)
            run.step("d", fake.book)
            run.step("e", fake.price)
            logged(run, "wrapped", fake.book)
            run.step("f", Semaphore().release)  # the counter of a library

        self.assertEqual(self.outputs(reads), ["", ""])

    def test_steps_that_share_a_file_or_an_iterator_warn(self):
        def reports(run):
            text = io.StringIO()
            run.step("render", text.write, "report")
            run.step("upload", lambda: text.getvalue().upper())

        def reads(*sources):
            return lambda run: [run.step("row", next, one) for one in sources]

        self.assertIn("steps share a StringIO", self.outputs(reports)[0])
        self.assertIn("steps share a list_iterator",
                      self.outputs(reads(*[iter([1, 2])] * 2))[0])
        self.assertEqual(self.outputs(reads(iter([1]), iter([2]))), ["", ""])

    def test_a_lazy_proxy_is_not_loaded(self):
        class Proxy:
            __next__ = None

            def __getattr__(self, name):
                raise RuntimeError("outside of its context")

        self.assertTrue(self.queue(lambda run: run.step("s", bool, Proxy())
                                   ).get())

    def test_a_step_may_change_what_it_returns(self):
        def enrich(order):
            order["paid"] = True
            return order

        def returns(run):
            order = run.step("a", enrich, {})
            other = {}
            run.step("b", lambda: enrich(other))
            run.step("c", lambda trip: trip.book() or trip, Trip())
            return order

        self.assertEqual(self.outputs(returns), ["", ""])

    def test_going_on_with_the_input_instead_of_the_value_warns(self):
        def add(cart, item):
            cart.append(item)
            return cart

        def fills(run, takes_value, pauses=False):
            cart = []
            for item in "ab":
                value = run.step("add", add, cart, item)
                cart = value if takes_value else cart
                if pauses:
                    run.sleep("between", 1)

        self.assertIn("step add has changed and returned its input",
                      self.outputs(lambda run: fills(run, False))[0])
        self.assertEqual(self.outputs(lambda run: fills(run, True)), ["", ""])
        self.assertIn("step add has changed and returned its input",
                      self.outputs(lambda run: fills(run, False, True))[1])
        self.assertFalse(any(self.outputs(lambda run: fills(run, True, True))))

    def test_a_step_that_leaves_a_shared_transaction_open_warns(self):
        def writes(run, commits):
            db = sqlite3.connect(":memory:")

            def insert():
                db.execute("BEGIN")
                if commits:
                    db.commit()
            run.step("insert", insert)
            db.close()

        for commits in True, False:
            job = self.queue(writes, commits)
            job.get()
            self.assertEqual("inside a transaction" in self.output(job),
                             not commits)

    def test_a_value_that_cannot_be_read_does_not_repeat_its_step(self):
        rows = []

        def insert():
            rows.append(1)
            return ExpiredRow()

        def creates(run):
            run.step("insert", insert)
            run.sleep("s", 1)

        job = self.queue(creates, retry_failed=3)
        job.get()
        self.assertEqual(rows, [1])
        self.assertIn("raises RuntimeError when it is read (name)",
                      self.output(job))

    def test_a_change_by_steps_that_run_at_once_warns(self):
        async def fetch(found, i):
            await asyncio.sleep(0.01 * i)
            found.append(i)

        async def gathers(run):
            found = []
            await asyncio.gather(*(run.step("s%d" % i, fetch, found, i)
                                   for i in (2, 1, 3)))

        job = self.queue(gathers)
        job.get()
        self.assertIn("has changed a list among its", self.output(job))

    def test_a_step_is_not_blamed_for_the_change_of_another_branch(self):
        async def both(run):
            found = {}

            async def one(key, seconds):
                found[key] = await run.step(
                    key, lambda given: asyncio.sleep(seconds), found)
            await asyncio.gather(one("a", 0.03), one("b", 0))
            await run.sleep("replay", 1)

        job = self.queue(both)
        job.get()
        self.assertEqual(self.output(job), "")

    def test_a_change_of_a_default_argument_warns(self):
        shared = Agent()

        @task(name="thinks")
        def thinks(is_changed, agent=shared):
            current_run().step("a", int)
            if is_changed:
                agent.think()

        for is_changed in False, True:
            job = thinks.delay(is_changed)
            job.get()
            self.assertEqual("is a default argument" in self.output(job),
                             is_changed)


if __name__ == "__main__":
    unittest.main()
