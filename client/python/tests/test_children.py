# SPDX-License-Identifier: MIT
"""The children of a workflow: run.call and run.map."""
import asyncio
import pickle
import unittest
from unittest import mock

import stint
import stint.aio
from stint import ChildFailed
from stint._connection.routing import Link
from stint._workflows.journal.journal import Journal
from workflow_case import Case, body, broken, done, double, flow, nested, note


class Children(Case):
    def children(self, job):
        return [ref.split("/")[1] for step in self.client.task_steps(job.id)
                for ref in step["children"]]

    def test_a_child_is_a_function_a_name_or_a_dict(self):
        def calls(run):
            return [run.call("a", double.options(priority=1), x=1),
                    run.call("a", "double", 2), run.map("none", double, []),
                    run.map("a", {"function": "double", "group": "g"}, "ab"),
                    run.call("a", double.options(discard_results=True), 3),
                    run.call("a", nested, 4)]

        self.assertEqual(self.queue(calls).get(),
                         [2, 4, [], ["aa", "bb"], None, 8])
        self.assertEqual(done, [1, 2, "a", "b", 3, "first", 4])

    def test_a_map_reads_its_children_once(self):
        with mock.patch.object(Link, "look_in", autospec=True,
                               side_effect=Link.look_in) as look:
            job = self.queue(lambda run: run.map("m", double, [1, 2]))
            self.assertEqual(job.get(), [2, 4])
        self.assertEqual([one.args[2] for one in look.call_args_list
                          if one.args[1] == {"main": self.children(job)}],
                         ["outcomes"])

    def test_no_handler_hides_wrong_arguments_and_their_item_is_named(self):
        def batch(run):
            try:
                return run.map("m", double, [1, object()])
            except stint.StepFailed:
                return "skipped"

        job = self.queue(batch)
        self.assertRegex(self.failure(job).error, "^WrongCall: args: ")
        self.assertRegex(self.output(job), "step m has wrong .* the index 1")

    def test_why_names_the_workflow_of_a_child_before_its_steps(self):
        broken.add(4)
        job = self.queue(lambda run: run.call("c", nested, 4))
        self.failure(job)
        self.assertRegex(self.client.why(self.children(job)[0])["reason"],
                         "child of the workflow .* Step .* has failed")

    def test_a_map_fails_when_all_have_ended_and_every_replay_sees_it(self):
        def catches(run):
            try:
                run.map("m", double, [1, 2, 3, 4])
            except ChildFailed as e:
                e = pickle.loads(pickle.dumps(e))
                seen.append((e.results, list(e.failures), e.status, e.error,
                             e.error_class, str(e), e.id))
            run.sleep("s", 1)

        seen = []
        broken.update((2, 4))
        job = self.queue(catches)
        job.get()
        id = self.children(job)[1]
        self.assertEqual(seen, [(
            [2, None, 6, None], [1, 3], "FAILED", "ValueError: not 2",
            "builtins.ValueError", "step m failed: 2 of 4 tasks did not "
            "complete; task %s is FAILED: ValueError: not 2" % id, id)] * 2)

    def test_a_child_that_is_stopped_or_deleted_raises(self):
        def catches(run):
            try:
                run.call("c", double.options(start_time="+1h"), 1)
            except ChildFailed as e:
                return e.status

        for change, status in ((self.client.stop_task, "STOPPED"),
                               (self.client.delete_task, "GONE")):
            job = self.queue(catches)
            self.t.run()
            change(*self.children(job))
            self.assertEqual(job.get(), status)

    def test_stopping_reaches_all_children_but_detached_ones(self):
        async def both(run):
            later = double.options(start_time="+1h", group="other")
            await asyncio.gather(run.call("a", later, 1),
                                 run.call("b", later.options(detached=True), 2))

        job = self.queue(both)
        self.t.run()
        self.client.stop_task(job.id)
        self.t.advance(7200)
        self.assertEqual(done, [2])
        self.client.requeue_task(job.id)
        job.get()
        self.assertEqual(done, [2, 1])

    def test_a_requeue_waits_for_a_child_that_is_being_stopped(self):
        def parent_and_child(run, *is_child):
            if not is_child:
                return run.call("c", flow, True)
            if len(done) == 0:
                note("stopped")
                self.client.stop_task(job.id, now=True)
                self.client.requeue_task(job.id)
                self.t.run()  # the workflow runs while this run goes on
            return len(done)

        job = self.queue(parent_and_child)
        self.assertEqual(job.get(), 1)
        self.assertEqual([run["status"] for run in self.runs(
            stint.Job(*self.children(job)))], ["STOPPED", "COMPLETED"])

    def test_a_step_fails_if_what_it_awaits_is_cancelled(self):
        async def orphaned():
            other = asyncio.ensure_future(asyncio.sleep(1000))
            other.cancel()
            await other

        async def grouped(run):
            async with asyncio.TaskGroup() as group:
                group.create_task(run.step("a", orphaned))

        job = self.queue(grouped)
        self.assertRegex(self.failure(job).error, "^step a failed.* cancelled")
        self.assertEqual(self.steps(job), ["a FAILED"])

    def test_a_schedule_that_is_resumed_has_no_extra_run(self):
        job = self.queue(lambda run: [run.step("a", note, "a"),
                                      run.sleep("s", 7200)],
                         cronline="0 3 * * *")
        self.t.advance(4 * 3600)
        self.client.stop_task(job.id)
        self.client.resume_task(job.id)
        self.t.advance(3600)
        self.assertEqual(done, ["a"])
        self.t.advance(86400)
        self.assertEqual(done, ["a", "a"])

    def test_a_requeue_finds_children_whose_ids_are_not_stored(self):
        ask = Journal.ask

        async def stops(journal, manner, op, *args, **named):
            if op == "part" and note("part") and done == ["part"]:
                self.client.stop_task(job.id)
                journal.check()
            return await ask(journal, manner, op, *args, **named)

        with mock.patch.object(Journal, "ask", stops):
            job = self.queue(lambda run: run.map("m", double, [1, 2]))
            self.assertEqual(self.failure(job).status, "STOPPED")
            self.client.requeue_task(job.id)
            self.assertEqual(job.get(), [2, 4])

    def test_children_are_queued_once_if_a_run_ends_halfway(self):
        ask, failures = Journal.ask, [OSError("lost")]

        async def loses(journal, manner, op, *args, **named):
            if op == "part" and failures:
                raise failures.pop()
            return await ask(journal, manner, op, *args, **named)

        with mock.patch.object(Journal, "ask", loses):
            job = self.queue(lambda run: run.map(
                "m", double.options(result_ttl=0), [1, 2]), retry_failed=1,
                retry_delay=86400)
            self.assertEqual(job.get(), [2, 4])
        self.assertEqual((done, failures), ([1, 2], []))

    def test_a_redis_that_is_away_or_full_costs_no_attempt(self):
        queue = stint.Client.queue_tasks
        away = [stint.Unreachable("away"), stint.Error("full", "OOM")]

        def flaky(*args):
            if away:
                raise away.pop()
            return queue(*args)

        job = self.queue(lambda run: run.call("c", double, 1))
        with mock.patch.object(stint.Client, "queue_tasks", flaky):
            self.assertEqual(job.get(), 2)
        self.assertIn("will be tried again: away", self.output(job))

    def test_a_wait_does_not_hold_up_a_call_that_is_tried_again(self):
        async def both(run):
            await asyncio.gather(run.call("c", double, 1), run.wait_for("w"))

        queue = stint.Client.queue_tasks
        self.queue(both)
        with mock.patch.object(stint.Client, "queue_tasks", autospec=True) as m:
            def away(*_):
                m.side_effect = queue
                raise stint.Unreachable("away")

            m.side_effect = away
            self.t.run()
        self.assertEqual(done, [1])

    def test_a_map_that_is_refused_midway_waits_for_what_it_has_queued(self):
        queue, room = stint.Client.queue_tasks, [2]

        def full(client, tasks):
            fitting, room[0] = tasks[:room[0]], 0
            ids = queue(client, fitting)
            if fitting != tasks:
                raise stint.Refused({"limits": "too many wait"})
            return ids

        def catches(run):
            try:
                return run.map("m", double.options(start_time="+1h"), [1, 2, 3])
            except ChildFailed as e:
                note((e.results, list(e.failures), e.status))
                raise

        job = self.queue(catches)
        with mock.patch.object(stint.Client, "queue_tasks", full):
            self.assertIn("too many wait", self.failure(job).error)
        self.assertEqual(done[2:], [([2, 4, None], [2], "REFUSED")])
        self.assertEqual(len(self.children(job)), 2)
        self.client.requeue_task(job.id)
        self.assertEqual((job.get(), done[3:]), ([2, 4, 6], [3]))

    def test_a_map_goes_on_when_a_full_limit_has_room_again(self):
        self.client.set_limit("few", running=1, waiting=250)
        job = self.queue(lambda run: run.map(
            "m", double.options(limits=["few"]), range(260)))
        self.assertEqual((job.get(), sorted(done)),
                         (list(range(0, 520, 2)), list(range(260))))

    def test_unique_children_share_a_task(self):
        once = double.options(unique=True, start_time="+1m")
        once.delay(1)
        self.assertEqual(self.queue(
            lambda run: run.map("m", once, [1, 2, 2])).get(), [2, 4, 4])
        self.assertEqual(sorted(done), [1, 2])
        for how, text in (("keep", "wait for itself"), ("refuse", "refused")):
            own = double.options(unique="k", on_duplicate=how)
            self.assertIn(text, self.failure(self.queue(
                lambda run, own=own: run.call("c", own, 1), unique="k")).error)

    def test_a_shared_child_outlives_a_stop_and_its_result_ttl(self):
        once = double.options(unique=True, start_time="+1m", result_ttl=1)
        first, second = [self.queue(lambda run: run.call("c", once, 1))
                         for _ in range(2)]
        self.t.run()
        self.client.stop_task(first.id)
        self.assertEqual(second.get(), 2)

        async def waits(run):
            return await run.map("m", flow.options(unique=True, result_ttl=1),
                                 [5, 86400])

        job = self.queue(waits)
        body.side_effect = lambda run, *s: (run.sleep("s", *s) if s
                                            else waits(run))
        flow.options(unique=True, result_ttl=1, priority=9).delay(5)
        self.assertEqual(job.get(), [None, None])

    def test_a_requeue_queues_a_deleted_child_anew(self):
        job = self.queue(lambda run: run.map(
            "m", double.options(start_time="+1h"), [1, 2, 3]))
        self.t.run()
        self.client.delete_task(self.children(job)[1])
        self.assertIn("GONE", self.failure(job).error)
        self.client.requeue_task(job.id)
        self.assertEqual((job.get(), sorted(done)), ([2, 4, 6], [1, 2, 3]))

    def test_children_share_a_limit_and_a_batch_with_their_workflow(self):
        self.client.set_limit("one", running=1)
        options = {"limits": ["one"], "batch": "b"}
        job = self.queue(lambda run: run.map("m", double.options(**options),
                                             [1, 2]), **options)
        self.assertEqual(job.get(), [2, 4])
        self.assertEqual(self.client.batch("b")["completed"], 3)

    def test_a_customer_follows_its_work(self):
        many = ["t%d" % i for i in range(15)]
        job = self.queue(lambda run: [
            run.call("a", double, 1), run.call("b", nested, 2),
            run.call("c", double.options(priority=0, tags=many), 3),
            run.call("d", double.options(detached=True), 4)],
            priority=7, tags=["acme", "import"])
        job.get()
        children = [self.client.task_status(id) for id in self.children(job)]
        self.assertEqual([(one.get("priority", 0), one["tags"])
                          for one in children[1:3]],
                         [(7, ["acme", "import"]), (0, [*many, "acme"])])
        self.client.delete_task(job.id)
        self.assertEqual([one["id"] for one in self.client.list()],
                         [children[3]["id"]])

    def test_a_hook_adds_tags_and_limits(self):
        customers = ["b", "a"]

        def hook(task):
            if customers:
                name = customers.pop()
                task.add(tags=[name], limits=["tenant/" + name, "api/other"])

        call = double.options(tags=["own"], limits=["api"])
        with stint._runs.hooks.queueings.suspended():
            stint.on_queue(hook)
            tasks = [self.client.task_status(call.delay(1).id) for _ in "abc"]
        self.assertEqual([(one["tags"], one["limits"]) for one in tasks],
                         [(["own", "a"], ["api", "tenant/a"]),
                          (["own", "b"], ["api", "tenant/b"]),
                          (["own"], ["api"])])

    def test_get_inside_a_task_warns_once(self):
        stint._client.job._warn_of_waiting.cache_clear()
        with self.assertLogs("stint") as logs:
            self.queue(lambda run: [double.delay(i).get() for i in (1, 2)]
                       ).get()
        self.assertEqual(len(logs.output), 1)
        self.assertIn("current_run().call()", logs.output[0])


if __name__ == "__main__":
    unittest.main()
