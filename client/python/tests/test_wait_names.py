# SPDX-License-Identifier: MIT
"""The names of waits, and the deployments that change them.
client/node/test/step_names.test.mjs has the same cases."""
import itertools

from workflow_case import Case


class Deployments(Case):
    def test_deployments_can_change_the_signals_of_a_wait_with_a_name(self):
        def order(run):
            def wait():
                if others:
                    return run.wait_any(*others, "paid", timeout=9, step="paid")
                data = run.wait_for("paid", timeout=9)
                return data and ("paid", data)

            return [wait(), wait(), wait(), run.wait_any("paid", "void")]

        versions = [], ["void"], ["late", "void"]
        for old, new in itertools.permutations(versions, 2):
            job = self.queue(order)
            for n, others in enumerate([old, new], 1):  # noqa: B007
                self.client.signal_task(job.id, n, name="paid")
                self.t.advance(1)
            others = old  # The third wait has a deadline, and keeps it.
            self.t.advance(9)
            others = new
            self.client.signal_task(job.id, 3, name="void")
            self.assertEqual(job.get(),
                             [["paid", 1], ["paid", 2], None, ["void", 3]])

    def test_a_signal_that_a_deployment_has_added_wakes_the_wait(self):
        job = self.queue(lambda run: run.wait_any(*names, timeout=60, step="s"))
        for names, name in ("ab", "x"), ("ab", "y"), ("abc", "c"):  # noqa: B007
            self.assertEqual(self.client.signal_task(job.id, name=name), "KEPT")
            self.t.run()
        self.assertEqual((job.get(), self.passed()), (["c", True], 0))

    def test_a_wait_that_does_not_fit_what_is_stored_fails_until_it_does(self):
        def order(run):
            wait = run.wait_any if len(names) > 1 else run.wait_for
            return [wait(*names, step=step), run.wait_for("shipped")]

        for changed, own, error in [
                (["void"], None, 'pass step="paid|void"'),
                (["late", "void", "paid"], None, 'pass step="paid|void"'),
                (["late", "void"], None, 'pass step="paid|void"'),
                (["late", "paid"], None, 'pass step="paid|void"'),
                (["late", "paid", "void"], "mine", 'pass step="paid|void"'),
                (["paid"], "paid|void", "has got the signal void")]:
            names, step = ["void", "paid"], None
            job = self.queue(order)
            self.client.signal_task(job.id, 1, name="void")
            self.t.advance(1)
            names, step = changed, own
            self.client.signal_task(job.id, 2, name="shipped")
            self.assertIn(error, self.failure(job).error)
            names, step = ['"late"', "void"], "paid|void"
            self.client.requeue_task(job.id)
            self.assertEqual(job.get(), [["void", 1], 2])

    def test_a_deployment_can_add_and_remove_waits_with_their_own_names(self):
        for wait in (lambda run, s: run.wait_for("ok", step=s),
                     lambda run, s: run.wait_any("no", "ok", step=s)[1],
                     lambda run, s: run.wait_any("ok", s, step=s)[1]):
            stages = ["boss", "team", "finance"]
            job = self.queue(lambda run, wait=wait, stages=stages: [
                wait(run, stage) for stage in stages])
            for n in 1, 2:
                self.client.signal_task(job.id, n, name="ok")
            self.t.advance(1)
            stages[:] = "legal", "team", "finance"
            for n in 3, 4:
                self.client.signal_task(job.id, n, name="ok")
            self.assertEqual(job.get(), [3, 2, 4])

    def test_a_wait_that_gets_a_name_keeps_what_is_stored(self):
        def order(run):
            return [*(run.wait_any("ok", "no", timeout=9, step=name)
                      for name in names), run.wait_for("shipped")]

        for named in ["a", "b", "c"], ["ok"] * 3:
            names = [None] * 3
            job = self.queue(order)
            self.client.signal_task(job.id, 1, name="ok")
            self.t.advance(5)
            names = named
            self.client.signal_task(job.id, 2, name="no")
            self.t.advance(1)
            self.client.signal_task(job.id, 3, name="shipped")
            self.assertEqual(job.get(), [["ok", 1], ["no", 2], None, 3])

    def test_a_new_wait_with_a_name_does_not_take_that_of_a_later_one(self):
        def order(run):
            early = is_new and run.wait_for("cancel", 0, step="early")
            run.step("ship", int)
            return [early, run.wait_for("cancel"), run.sleep("s", 9)]

        is_new = False
        job = self.queue(order)
        self.client.signal_task(job.id, 1, name="cancel")
        self.t.advance(1)
        is_new = True
        self.assertEqual(job.get(), [None, 1, None])
