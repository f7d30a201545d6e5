# SPDX-License-Identifier: MIT
"""The variables of a step's function, if the step is awaited only later."""
# ruff: noqa: B023
import asyncio
import unittest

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

    def test_a_variable_may_get_its_first_value_later(self):
        async def reports(run):
            report = run.step("report", lambda: count)
            count = await run.step("count", lambda: 7)
            return await report

        self.assertEqual(self.queue(reports).get(), 7)


if __name__ == "__main__":
    unittest.main()
