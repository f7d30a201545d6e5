# SPDX-License-Identifier: MIT
"""The variables of a step's function, if the step is awaited only later."""
# ruff: noqa: B023
import asyncio
import unittest
from datetime import date
from functools import partial

from workflow_case import Case


class Closures(Case):
    def test_each_step_of_a_loop_gets_its_own_item(self):
        async def mails(run):
            def by_helper(name, fn):
                return run.step(name, fn)

            steps = []
            for who in "ab":
                async def greet(start="<", *, end=">"):
                    return start + who + end

                steps += [
                    run.step(who, lambda: who),
                    run.step(f"def-{who}", greet),
                    run.step(f"thread-{who}", asyncio.to_thread, lambda: who),
                    run.step(f"named-{who}", lambda fn: fn(), fn=lambda: who),
                    by_helper(f"helper-{who}", lambda: who),
                    *[run.step(who + n, lambda: who + n)
                      for n in "123" if n != "3"]]
            return await asyncio.gather(*steps)

        job = self.queue(mails)
        self.assertEqual(job.get(), [
            "a", "<a>", "a", "a", "a", "a1", "a2",
            "b", "<b>", "b", "b", "b", "b1", "b2"])
        self.assertEqual(self.output(job), "")

    def test_sync_to_async_gets_its_item(self):
        from asgiref.sync import sync_to_async  # The other cases need none.

        async def saves(run):
            return await asyncio.gather(*[
                run.step(who, sync_to_async(lambda: who)) for who in "ab"])

        self.assertEqual(self.queue(saves).get(), ["a", "b"])

    def test_a_counter_from_before_the_loop_stays_shared(self):
        async def pages(run, given=0):
            total, steps = 0, []
            for page in "ab":
                total += 1
                given += 1
                steps.append(run.step(page, lambda: f"{page}{total}{given}"))
            return await asyncio.gather(*steps)

        self.assertEqual(self.queue(pages).get(), ["a22", "b22"])

    def test_a_nonlocal_variable_stays_shared(self):
        async def sums(run):
            total, steps = 0, []
            for n in 1, 2, 3:
                def add():
                    nonlocal total
                    total += n
                    return total

                steps.append(run.step(f"add-{n}", add))
            return await asyncio.gather(*steps, run.step("sum", lambda: total))

        self.assertEqual(self.queue(sums).get(), [1, 3, 6, 6])

    def test_the_loop_may_go_on_while_a_wrapped_function_runs(self):
        def wrapped(fn):
            return lambda: fn(0)

        async def days(run):
            over, steps = asyncio.Event(), []
            for n, day in enumerate("12"):
                text = "2026-01-0" + day

                async def read(depth=1) -> date:
                    await over.wait()
                    return await read(0) if depth else text

                for fn in read, partial(read, 0), wrapped(read), lambda: n:
                    steps.append(asyncio.create_task(run.step(
                        str(len(steps)), fn)))
                await run.step(f"page-{n}", int)
            over.set()
            values = {}
            for n, step in enumerate(steps):
                values[n] = await step
            return type(values[0]).__name__, *map(str, values.values())

        self.assertEqual(self.queue(days).get(), [
            "date", *["2026-01-01"] * 3, "0", *["2026-01-02"] * 3, "1"])

    def test_what_later_code_assigns_stays_shared(self):
        async def reports(run):
            values = []
            for name in "ab":
                count = None
                report = run.step(name, lambda: [name, count])
                count = await run.step(f"count-{name}", lambda: 7)
                values += await report
            return values

        job = self.queue(reports)
        self.assertEqual(job.get(), ["a", 7, "b", 7])


if __name__ == "__main__":
    unittest.main()
