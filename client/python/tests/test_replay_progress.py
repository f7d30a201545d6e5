# SPDX-License-Identifier: MIT
"""The progress and the state of a workflow whose steps a deployment changes.
client/node/test/replay.test.mjs has the same cases."""
import unittest

from workflow_case import Case


class Deployments(Case):
    def shown(self, run):
        status = self.client.task_status(run.id, output=True)
        return [(status.get("progress") or {}).get("percent"),
                status.get("state")]

    def check_added(self, add):
        seen, added = [], []

        def count(run):
            for i in 1, 2, 3, 4:
                run.progress(i)
                run.save(i)
                seen.append(self.shown(run))
                if i == 1 and added:
                    add(run)
                run.sleep("s", 10)

        job = self.queue(count)
        self.t.advance(25)
        added.append(True)
        job.get()
        self.assertEqual((seen, seen[-1]), (sorted(seen), [4, 4]))

    def test_starting_over_sets_nothing_back(self):
        seen = []

        def count(run, i):
            seen.append([*self.shown(run), run.state])
            run.sleep("s", 10)
            run.progress(i)
            run.save(i)
            return i == 2 or run.start_over(i + 1)

        self.queue(count, 1).get()
        self.assertEqual(seen, [[None] * 3] * 2 + [[1, 1, None]] * 2)

    def test_an_added_step_sets_nothing_back(self):
        self.check_added(lambda run: run.step("added", int))

    def test_an_added_sleep_sets_nothing_back(self):
        self.check_added(lambda run: run.sleep("added", 1))

    def test_an_added_step_shows_its_own_and_a_removed_one_hides_none(self):
        def second(run):
            own = run.step("added", lambda: run.progress(5) or self.shown(run))
            run.sleep("s", 10)
            run.save("behind")
            return own[0], run.step("next", self.shown, run)[1]

        versions = [lambda run: (run.step("old", int), run.sleep("s", 10))]
        job = self.queue(lambda run: versions[-1](run))
        self.t.advance(5)
        versions.append(second)
        self.assertEqual(job.get(), [5, "behind"])


if __name__ == "__main__":
    unittest.main()
