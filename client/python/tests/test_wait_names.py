# SPDX-License-Identifier: MIT
"""The names of waits, and the deployments that change them.
client/node/test/step_names.test.mjs has the same cases."""
import asyncio
import itertools

from workflow_case import Case, done, note


def wait_on(run, names, **options):
    wait = run.wait_any if len(names) > 1 else run.wait_for
    return wait(*names, **options)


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
            return [wait_on(run, names, step=step), run.wait_for("shipped")]

        for changed, own, error in [
                (["paid"], None, "has got the signal void"),
                (["late", "void"], None, 'pass step="paid|void"'),
                (["late", "paid"], None, 'pass step="paid|void"'),
                (["late", "void"], "mine", 'pass step="paid|void"'),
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


class ChangedSignals(Case):
    def send(self, job, name, data=True):
        self.client.signal_task(job.id, data, name=name)
        self.t.advance(1)

    def test_deployments_add_and_remove_signals_in_any_order(self):
        def account(run, got=()):
            if len(got) == 4:
                return got
            for _ in range(4):
                data = wait_on(run, names, step=step)
                got += (run.step("book", note, data[-1]),)
            return run.start_over(got)

        for versions in itertools.permutations(["b", "ab", "abc", "abcd"]):
            done.clear()
            job = self.queue(account)
            for n, names in enumerate(versions):  # noqa: B007
                step = "mine" if n == 3 else None
                self.send(job, "b", str(n))
            self.assertEqual((job.get(), done, self.output(job)),
                             (list("0123"), list("0123"), ""))

    def test_an_open_wait_keeps_its_deadline_and_hears_the_new_signal(self):
        for old in "a", "ab":
            names, start = old, self.passed()
            jobs = [self.queue(lambda run: wait_on(run, names, timeout=60))  # noqa: B023
                    for _ in range(2)]
            self.t.advance(10)
            names = "abc"
            self.send(jobs[0], "c")
            self.assertEqual([(job.get(), self.passed() - start) for job in jobs
                              ], [(["c", True], 11), (None, 60)])

    def test_its_races_keep_their_winners(self):
        async def rounds(run):
            won = []
            for _ in range(4):
                both = list(map(asyncio.ensure_future, (
                    wait_on(run, names), run.sleep("s", 5))))
                await asyncio.wait(both, return_when=asyncio.FIRST_COMPLETED)
                won.append(not both[0].cancel())
            return won

        names = "a"
        job = self.queue(rounds)
        self.t.advance(6)
        self.send(job, "a")
        self.t.advance(5)
        names = "abc"
        self.send(job, "c")
        self.assertEqual(job.get(), [False, True, False, True])

    def test_a_new_stage_does_not_act_on_the_answer_of_an_old_one(self):
        def order(run):
            if stage and run.wait_any("no", "ok", step=step) and stage(run):
                return "early"
            answer = run.wait_for("ok")
            return [run.step("pay", int, answer), run.wait_for("shipped")]

        for new, result in [(lambda run: run.step("sign", note, 0), [1, True]),
                            (lambda run: run.sleep("cool", 1), [1, True]),
                            (lambda run: None, [1, True]), (bool, "early")]:
            done.clear()
            stage = step = None
            job = self.queue(order)
            self.send(job, "ok", 1)
            stage, before = new, self.steps(job)
            self.send(job, "shipped")
            self.assertIn('pass step="no|ok"', self.failure(job).error)
            self.assertEqual((done, self.steps(job)), ([], before))
            step = "no|ok"
            self.client.requeue_task(job.id)
            self.send(job, "ok", 2)
            self.assertEqual(job.get(), result)

    def test_a_new_wait_before_an_open_one_fails(self):
        def order(run):
            return [names and wait_on(run, names), wait_on(run, "ab")]

        for new, error in ("abc", "still has"), ("a", "has got the signal b"):
            names = ""
            job = self.queue(order)
            self.t.run()
            names = new
            self.send(job, "b")
            self.assertIn(error, self.failure(job).error)
            names = ""
            self.client.requeue_task(job.id)
            self.assertEqual(job.get(), ["", ["b", True]])

    def test_one_wait_does_not_take_the_place_of_two(self):
        async def order(run):
            return await asyncio.gather(*(wait_on(run, one) for one in lists))

        lists = ["a", "b"]
        job = self.queue(order)
        self.t.run()
        lists = ["ab"]
        self.send(job, "b")
        self.assertIn("step b behind that", self.failure(job).error)
        self.assertEqual(self.steps(job), ["a WAITING", "b WAITING"])

    def test_the_loser_of_a_race_takes_no_later_wait(self):
        async def order(run):
            both = [asyncio.ensure_future(run.wait_for(one)) for one in "xa"]
            await asyncio.wait(both, return_when=asyncio.FIRST_COMPLETED)
            both[1].cancel()
            return await wait_on(run, "ab")

        job = self.queue(order)
        self.send(job, "x")
        self.send(job, "a")
        self.assertEqual(job.get(), ["a", True])

    def test_a_look_for_a_signal_can_be_added_before_a_wait(self):
        def order(run):
            return [is_new and run.wait_for("a", timeout=0), wait_on(run, "ab"),
                    run.wait_for("c")]

        for first, second in "bc", "cb":
            is_new = False
            job = self.queue(order)
            self.send(job, first)
            is_new = True
            self.send(job, second)
            self.assertEqual(job.get(), [None, ["b", True], True])

    def test_a_new_look_finds_no_signal_in_the_rounds_that_have_passed(self):
        def bills(run):
            for month in range(9):
                if is_new and run.wait_for("cancel", timeout=0):
                    return month
                run.step("bill", int)
                run.sleep("month", 10)
            return None

        async def awaited(run):
            for month in range(9):
                if is_new and await run.wait_for("cancel", timeout=0):
                    return month
                await run.step("bill", int)
                await run.sleep("month", 10)
            return None

        for fn in bills, awaited:
            is_new = False
            job = self.queue(fn)
            self.t.advance(25)
            is_new = True
            self.send(job, "cancel")
            self.assertEqual(job.get(), 3)

    def test_a_timeout_that_has_run_down_to_0_makes_no_new_wait(self):
        def order(run):
            return [wait_on(run, names, timeout=left), run.wait_for("end")]

        names, left = "ab", 60
        job = self.queue(order)
        self.send(job, "a")
        names, left = "abc", 0
        self.send(job, "end")
        self.assertEqual(job.get(), [["a", True], True])

    def test_workers_with_and_without_the_name_of_a_wait_take_turns(self):
        def order(run):
            return [wait_on(run, names, timeout=5, step=step) for _ in "123"]

        for names, steps in itertools.product(
                ["a", "ab"], itertools.product([None, "next"], repeat=4)):
            job = self.queue(order)
            for step, data in zip(steps, [0, 1, 0, 2]):  # noqa: B007
                if data:
                    self.send(job, "a", data)
                else:
                    self.t.advance(4)
            self.assertEqual(job.get(), [1, None, 2] if names == "a"
                             else [["a", 1], None, ["a", 2]])

    def test_a_step_can_go_together_with_a_signal(self):
        def order(run):
            wait_on(run, names)
            if "b" in names:
                run.step("receipt", int)
            return run.wait_for("c")

        names = "ab"
        job = self.queue(order)
        self.send(job, "a")
        names = "a"
        self.send(job, "c")
        self.assertIs(job.get(), True)

    def test_a_wait_does_not_end_at_the_deadline_of_a_removed_one(self):
        def order(run):
            if has_trial:
                run.wait_for("a", timeout=7)
            return wait_on(run, "ab", timeout=30)

        has_trial = True
        job = self.queue(order)
        self.t.run()
        has_trial = False
        self.assertIn("has another timeout", self.failure(job).error)
