# SPDX-License-Identifier: MIT
"""Old code meets a patch in a workflow with branches. Node.js has the same
cases in patches.test.mjs. tests/vectors/workflows/patches.json has others."""
import asyncio
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from unittest import mock

from stint import task
from stint._runs import leftovers
from stint._workflows.steps import patches
from workflow_case import Case, body, done, note


@task(name="pays", limits=["bank"])
def pays(what):
    return note(what)


async def order(payment, other, run):
    await asyncio.gather(payment(run), other(run))
    await run.wait_for("packed")


async def old(run):
    await run.step("pay", note, "pay")


async def new(run):
    if await run.patched("provider", before="pay"):
        await run.step("pay2", note, "pay2")
    else:
        await old(run)


async def reviewed(run, has_condition=True):
    if not has_condition or await run.patched("review", before="pay"):
        await run.wait_for("review")
    await old(run)


async def reserve(run):
    await run.step("reserve", note, "reserve")


async def nothing(run):
    pass


async def slow(run):
    await asyncio.sleep(0.05)
    await run.step("label", note, "label")
    await run.step("weigh", note, "weigh")


class Branches(Case):
    def deploy(self, job, code, signal):
        body.side_effect = code
        self.client.signal_task(job.id, True, name=signal)
        self.t.run()

    def test_old_code_waits_beside_a_slow_branch(self):
        job = self.queue(partial(order, new, slow))
        self.t.run()
        self.deploy(job, partial(order, old, slow), "packed")
        self.assertIn("patch provider", self.client.why(job.id)["reason"])
        body.side_effect = partial(order, new, slow)
        job.get()
        self.assertEqual((done, self.passed()), (["pay2", "label", "weigh"], 5))

    def test_a_slow_branch_does_not_hold_code_without_the_condition(self):
        job = self.queue(partial(order, reviewed, slow))
        self.t.run()
        self.deploy(job, partial(
            order, partial(reviewed, has_condition=False), slow), "review")
        self.assertEqual(done, ["label", "weigh", "pay"])

    def test_steps_of_another_branch_are_no_new_way(self):
        async def limited(run):
            if await run.patched("provider", before="pay"):
                await run.step("pay2", pays, "pay2")
            else:
                await old(run)

        self.client.set_limit("bank", running=0)
        job = self.queue(partial(order, limited, slow))
        self.t.run()
        self.assertEqual(done, ["label", "weigh"])
        body.side_effect = partial(order, old, slow)
        self.client.set_limit("bank", running=1)
        self.t.run()
        self.deploy(job, partial(order, limited, slow), "packed")
        job.get()
        self.assertEqual(done, ["label", "weigh", "pay"])

    def assert_waits(self, new_code, old_code):
        job = self.queue(new_code)
        self.t.run()
        effects = list(done)
        self.deploy(job, old_code, "packed")
        self.assertEqual(done, effects)
        self.assertIn("patch provider,", self.client.why(job.id)["reason"])
        body.side_effect = new_code
        job.get()
        self.assertEqual(done, effects)

    def test_old_code_begins_no_step_of_a_fan_out(self):
        async def cart(payment, run):
            await asyncio.gather(*(payment(run) for _ in range(3)))
            await run.wait_for("packed")

        self.assert_waits(partial(cart, new), partial(cart, old))

    def test_old_code_begins_no_step_beside_the_one_in_before(self):
        async def both(run):
            await asyncio.gather(reserve(run), old(run), reserve(run))

        self.assert_waits(partial(order, new, nothing),
                          partial(order, both, nothing))

    def test_old_code_begins_no_step_in_a_thread(self):
        def cart(has_patch, run):
            is_new = has_patch and run.patched("provider", before="pay")
            name = "pay2" if is_new else "pay"
            with ThreadPoolExecutor() as pool:
                list(pool.map(lambda _: run.step(name, note, name), range(3)))
            run.wait_for("packed")

        leftovers.install()
        with mock.patch.object(patches, "PATIENCE_S", 0.2):
            self.assert_waits(partial(cart, True), partial(cart, False))

    def test_a_fan_out_goes_on_without_the_condition(self):
        async def cart(has_condition, run):
            if not has_condition or await run.patched("review", before="pay"):
                await run.wait_for("review")
            await asyncio.gather(old(run), old(run), reserve(run))

        job = self.queue(partial(order, partial(cart, True), slow))
        self.t.run()
        self.deploy(job, partial(order, partial(cart, False), slow), "review")
        self.assertCountEqual(done, ["label", "weigh", "pay", "pay", "reserve"])

    def test_threads_get_the_time_to_come_to_their_steps(self):
        def labels(run):
            time.sleep(0.1)
            run.step("label", note, "label")

        def threaded(has_condition, first, run):
            with ThreadPoolExecutor() as pool:
                is_new = not has_condition or run.patched("p", before="pay")
                labelled = pool.submit(labels, run)
                if has_condition:
                    labelled.result()
                if is_new and first:
                    run.wait_for(first)
                run.step("pay", note, "pay")
                labelled.result()

        leftovers.install()  # as in a worker, which so knows the threads
        job = self.queue(partial(threaded, True, "review"))
        self.t.run()
        with mock.patch.object(patches, "PATIENCE_S", 0.2):
            self.deploy(job, partial(threaded, False, None), "review")
        self.assertEqual(done, ["label"])
        body.side_effect = partial(threaded, False, "review")
        self.t.advance(5)
        self.assertEqual(done, ["label", "pay"])


if __name__ == "__main__":
    unittest.main()
