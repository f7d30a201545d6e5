# SPDX-License-Identifier: MIT
"""Runs the recipes of docs/guides/sessions.md as they stand there, and tests
what tests/vectors/workflows/sessions.json cannot say."""
import asyncio
import contextlib
import itertools
import re
import threading
import unittest
from pathlib import Path
from unittest import mock

import stint
from stint._worker.sessions import sessions_of
from workflow_case import Case, done, fail, note

PAGE = Path(__file__).resolve().parents[3] / "docs/guides/sessions.md"
recipe = {"__name__": __name__, "stint": stint, "contextlib": contextlib,
          "respond": lambda history: "+".join(history[::2]),
          "start_payment": lambda cart: cart,
          "refund": lambda data: note(f"refund {data}"),
          "ship": lambda cart, data: note(f"ship {data}")}
for code in re.findall(r"recipe -->\n```python\n(.*?)```", PAGE.read_text(),
                       re.S):
    exec(code, recipe)
chats, KEY = recipe["chats"], ["chat/42"]


def say(text, key=42):
    return recipe["on_message"].options(limits=[f"chat/{key}"]).delay(text)


class Sessions(Case):
    def test_each_key_has_its_history_until_the_ttl(self):
        jobs = [say("a"), say("x", "ü b"), say("b")]
        self.assertEqual([job.get() for job in jobs], ["a", "x", "a+b"])
        self.assertEqual(chats.get("ü b"), ["x", "x"])
        self.t.advance("29d")
        self.assertEqual(asyncio.run(chats.aget(42)), ["a", "a", "b", "a+b"])
        self.t.advance("2d")
        self.assertEqual(chats.get(42, "none"), "none")

    def test_load_and_store_copy(self):
        def body(run):
            chats.load().append("lost")
            chats.store(value := [*chats.load(), "kept"])
            value.append("lost")
            return chats.load()

        say("a")
        self.assertEqual(self.queue(body, limits=KEY).get(), ["a", "a", "kept"])
        self.assertEqual(chats.get(42), ["a", "a", "kept"])

    def test_a_load_beside_a_wait(self):
        async def body(run):
            async def branch():
                value = await run.step("a", note, await chats.aload("new"))
                chats.store(value + "!")

            await asyncio.gather(branch(), run.wait_for("go"))

        job = self.queue(body, limits=KEY)
        self.t.run()
        self.assertEqual((done, chats.get(42)), (["new"], None))
        self.client.signal_task(job.id, name="go")
        job.get()
        self.assertEqual((done, chats.get(42)), (["new"], "new!"))

    def test_a_schedule_commits_each_round(self):
        self.queue(lambda run: chats.store(chats.load(0) + 1), limits=KEY,
                   period=60, repeats=3)
        self.t.advance(600)
        self.assertEqual(chats.get(42), 3)

    def test_a_store_before_again_is_refused(self):
        def body(run):
            chats.store(1)
            raise stint.Again(after=1)

        self.assertIn("before Again",
                      str(self.failure(self.queue(body, limits=KEY))))

    def test_a_store_in_the_thread_of_a_step_is_refused(self):
        def store():
            with contextlib.suppress(BaseException):
                chats.store(1)

        def work():
            (thread := threading.Thread(target=store)).start()
            thread.join()

        job = self.queue(lambda run: run.step("a", work), limits=KEY)
        self.assertIn("within a step", str(self.failure(job)))
        self.assertIsNone(chats.get(42))

    def test_a_failed_load_cannot_be_caught(self):
        def body(run):
            with contextlib.suppress(Exception):
                chats.load()

        self.assertIn("exactly one key", str(self.failure(self.queue(body))))

    def test_a_key_that_changes_after_the_requeue(self):
        def body(run):
            run.undo("a", "double", 1)
            run.step("a", note, chats.load("a"))
            run.step("b", note, "b")
            fail()

        job = self.queue(body, limits=KEY)
        self.failure(job)
        say("first")
        self.t.skip(1)
        self.client.requeue_task(job.id)
        self.assertIn("--reset", str(self.failure(job)))
        self.assertEqual(done, ["a", "b", "boom"])
        self.assertRaisesRegex(stint.Error, "--reset", self.client.requeue_task,
                               job.id)

    def test_an_old_worker_gets_the_task_back(self):
        run = stint.Run({"run": "1", "steps": True, "task": {
            "id": "1", "function": "f", "args": [], "vars": {}}}, self.fail)
        self.assertRaises(RuntimeError, sessions_of(run).store, "chat", 1)
        self.assertTrue(sessions_of(run).end({"type": "done"})["unrun"])

    def test_a_plain_call_is_refused(self):
        self.assertRaisesRegex(RuntimeError, "needs a queued task",
                               recipe["on_message"], "a")

    def test_declarations(self):
        for wrong in (lambda: stint.session("a/b", ttl=1),
                      lambda: stint.session("a", ttl=0),
                      lambda: stint.session("a", ttl="long"),
                      lambda: stint.limit("chat", running=2),
                      lambda: stint.limit("chat", group="other"),
                      lambda: chats.get("")):
            self.assertRaises(stint.Error, wrong)
        stint.limit("cart", rate=1, per=60)
        carts = stint.session("cart", ttl=None)
        for _ in range(2):
            job = self.queue(lambda run: carts.store(carts.load(0) + 1),
                             limits=["cart/1"])
        job.get()
        self.assertGreaterEqual(self.passed(), 60)
        self.t.advance("4000d")
        self.assertEqual(carts.get(1), 2)


class Webhook(Case):
    def test_no_order_loses_the_payment(self):
        orders = {order for cancel in ("stop", "time out", "hook")
                  for order in itertools.permutations(["hook", "hook", cancel])}
        for n, (order, runs) in enumerate(itertools.product(
                sorted(orders), itertools.product((0, 1), repeat=3))):
            done.clear()
            reference = f"ref-{n}"
            job = recipe["order"].options(result_ttl="7d").delay(reference)
            self.t.run()
            for event, is_run in zip(order, runs):
                if event == "hook":
                    recipe["tell"](reference, data=7)
                elif event == "time out":
                    self.t.skip("25h")
                else:
                    with contextlib.suppress(stint.StateError):
                        self.client.stop_task(job.id)
                if is_run:
                    self.t.run()
            self.t.run()
            is_paid = job.status()["status"] == "COMPLETED"
            self.assertEqual(done, ["ship 7" if is_paid else "refund 7"],
                             (order, runs))

    def test_the_webhook_comes_before_the_workflow(self):
        recipe["tell"]("early", data=7)
        self.t.run()
        recipe["order"].delay("early").get()
        self.assertEqual(done, ["ship 7"])

    def test_a_stop_comes_before_the_workflow_reads_the_signal(self):
        def signal_and_stop(id, *args, **options):
            send(id, *args, **options)
            self.client.stop_task(id)

        send = self.client.signal_task
        recipe["order"].delay("late")
        self.t.run()
        with mock.patch.object(self.client, "signal_task", signal_and_stop):
            recipe["tell"]("late", data=7)
            self.t.run()
        self.assertEqual(done, ["refund 7"])


if __name__ == "__main__":
    unittest.main()
