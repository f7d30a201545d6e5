# SPDX-License-Identifier: MIT
"""What Celery's tasks and options do on `stint worker --celery`."""
import datetime
import decimal
import json
import os
import subprocess
import uuid
from urllib import request

import celery
from celery import exceptions
from celery_tools import STINT, URL, WAIT_S, Case, Worker, client, flush, shop
from kombu.exceptions import ContentDisallowed

import stint
from stint.celery import _bodies

app = shop.app


def setUpModule():
    flush()
    Case.worker = Worker("--concurrency", "2", "--name", "one", NO_MEMFD="1")
    Case().until(lambda: "worker_ready" in dict(shop.noted("signals")))


def tearDownModule():
    Case.worker.end()
    Case.worker = None


def ids_with(text):
    return {task["id"] for task in client.search(text=text)}


class Paused:
    def __enter__(self):
        client.pause_group("celery", new=True)

    def __exit__(self, *_):
        client.resume_group("celery")


class Sending(Case):
    def test_a_task_is_a_task_of_stint(self):
        result = shop.add.delay(1, b=2)
        self.assertEqual(self.get(result), 3)
        task = self.ends(result.id)
        self.assertEqual(
            (task["function"], task["group_name"], task["args"],
             task["vars"]["b"], task["result"]), ("add", "celery", [1], 2, "3"))
        self.assertEqual(shop.noted(result.id),
                         ["task_received", "task_prerun", "task_postrun"])

    def test_arguments_with_a_repr_show_as_that(self):
        result = shop.shows.apply_async(("zanzibar",), {"k": "zanzibar"},
                                        argsrepr="(<card>,)", kwargsrepr="{}")
        self.assertEqual(self.get(result),
                         repr((("zanzibar",), {"k": "zanzibar"})))
        with Paused():
            first = celery.chain(shop.add.s(1), shop.shows.s("zanzibar").set(
                argsrepr="(<card>,)"))().parent
            with subprocess.Popen(
                    [STINT, "broker", "--no-login", "--url", URL, "--listen",
                     "127.0.0.1:0"], stdout=subprocess.PIPE,
                    text=True) as broker:
                try:
                    url = broker.stdout.readline().strip() + "/api/v1/tasks/"
                    opener = request.build_opener(request.ProxyHandler({}))
                    task, before = (json.load(opener.open(url + one.id))
                                    for one in (result, first))
                finally:
                    broker.terminate()
        self.assertEqual((task["args"], task["vars"]), (
            ["(<card>,)"],
            {"__celery_kwargs__": "{}", "__celery__": "(hidden)"}))
        self.assertEqual(before["vars"]["__celery__"], "(hidden)")
        self.assertFalse({result.id, first.id} & ids_with("zanzibar"))

    def test_values_arrive_as_celery_sends_them(self):
        for value in (1.0, -0.0, 1e22, 2**70, float("nan"), "a\0b", "é😀",
                      {"z": 1, "a": 2}, decimal.Decimal("0.10"), uuid.uuid4(),
                      datetime.datetime(2030, 1, 2, 3, 4), "x" * 2_000_000):
            with self.subTest(repr(value)[:30]):
                self.assertEqual(self.get(shop.shows.delay(value, k=value)),
                                 repr(((value,), {"k": value})))
        self.assertEqual(self.get(shop.shows.delay(__celery__=1)),
                         "((), {'__celery__': 1})")
        self.assertEqual(
            self.get(shop.add.apply_async((1, 2), compression="zlib")), 3)

    def test_a_message_has_any_size(self):
        text = os.urandom(1_100_000).hex()
        broker = app.connection().channel().broker
        later = shop.length.apply_async([[text]], countdown=3600)
        chord = celery.chord([shop.noise.s(600_000)] * 2)(shop.length.s())
        self.assertEqual(self.get(chord), 2_400_000)
        self.ends(chord.id)
        _bodies.sweep(broker, "celery", 2**40)
        self.assertEqual(len(shop.notes.keys("stint-celery:body:*")), 1)
        client.run_now(later.id)
        self.assertEqual(self.get(later), len(text))
        self.ends(later.id)
        client.delete_task(later.id)
        _bodies.sweep(broker, "celery", 2**41)
        self.assertEqual(shop.notes.keys("stint-celery:bod*"), [])
        client.requeue_task(chord.id)
        self.assertIn("arguments are gone",
                      self.ends(chord.id, "FAILED")["error"])

    def test_a_bootstep_connects_its_signals(self):
        self.assertIs(self.get(shop.sees_the_step.delay()), True)

    def test_pickle_needs_the_consent_of_the_application(self):
        class Trap:
            def __reduce__(self):
                return shop.note, ("unpickled",)

        result = shop.shows.apply_async([Trap()], serializer="pickle")
        self.assertIn("ContentDisallowed",
                      self.ends(result.id, "FAILED")["error"])
        self.assertRaises(ContentDisallowed, self.get, result)
        self.assertEqual(shop.noted("unpickled"), [])

    def test_routes(self):
        result = shop.add.apply_async([1], queue="mail:eu")
        self.assertRegex(self.ends(result.id)["group_name"], "^mail_eu-")
        result = shop.add.apply_async([1], queue="feeds", routing_key="feed.a")
        self.assertEqual(self.ends(result.id)["group_name"], "feeds")
        result = shop.add.apply_async([1], queue="everyone")
        self.assertTrue(self.ends(result.id)["broadcast"])

    def test_canvas(self):
        flow = (shop.add.s(1, 1) | celery.group(shop.add.s(1), shop.add.s(2))
                | shop.total.s())
        self.assertEqual(self.get(flow.delay()), 7)
        self.assertEqual(self.get(shop.replaced.delay()), 3)

    def test_any_id_can_be_used_twice(self):
        for n in 1, 2:
            shop.marks.apply_async(["twice", n], task_id="an id@home")
        self.until(lambda: sorted(shop.noted("twice")) == [1, 2])
        self.until(lambda: len(ids_with("an id@home")) == 2)

    def test_a_message_that_is_sent_again_is_queued_once(self):
        for _ in range(2):
            shop.add.apply_async([1], task_id="repeated", delivery_tag="same")
            self.ends("repeated")
        self.assertEqual(ids_with("repeated"), {"repeated"})

    def test_protocol_1(self):
        for transport in app.conf.broker_transport, None:  # None: it is moved
            old = celery.Celery(broker=app.conf.broker_url,
                                set_as_current=False)
            old.conf.update(task_protocol=1, broker_transport=transport)
            id = old.send_task("add", [1], {"b": 2}).id
            self.assertEqual(self.get(app.AsyncResult(id)), 3)

    def test_stint_can_queue_a_task_of_celery(self):
        id = client.queue_task("add", [1], {"b": 2}, group="celery")
        self.assertEqual(self.get(app.AsyncResult(id)), 3)

    def test_a_task_that_stint_has_queued_ends_after_its_retries(self):
        id = client.queue_task("flaky", [2], group="celery", retry_failed=0)
        self.assertEqual(self.ends(id)["result"], 2)
        id = client.queue_task("flaky", [9], group="celery")
        dependent = client.queue_task("add", [1], group="celery",
                                      depends_on=[id])
        self.assertIn("try 2", self.ends(id, "FAILED")["error"])
        self.assertEqual(self.ends(dependent, "FAILED")["runs"], [])
        client.requeue_task(id)
        self.assertEqual(len(self.ends(id, "FAILED")["runs"]), 6)

    def test_output(self):
        output = self.ends(shop.talks.delay().id)["output"]
        self.assertRegex(output, r"WARNING/.*\] printed")
        self.assertRegex(output, r"talks\[.*\]: logged")
        self.until(lambda: "logged" in self.worker.log())


class QueuedByStint(Case):
    def queue(self, function, *args, **vars):
        return client.queue_task(function, args, vars, group="celery")

    def replaced_by(self, signature):
        return self.queue("hands_on", json.loads(json.dumps(signature)))

    def until_it_waits(self, id):
        self.until(lambda: (task := self.task(id))["runs"]
                   and task["status"] == "QUEUED")

    def test_the_result_is_the_value(self):
        for text, value in (("{'a': ['x' * 5000], 1: None}",
                             {"a": ["x" * 5000], "1": None}),
                            ("'None'", "None"),
                            ("[__import__('decimal').Decimal('1.50')] * 500",
                             ["1.50"] * 500),
                            ("__import__('uuid').UUID(int=1)",
                             str(uuid.UUID(int=1))),
                            ("(d := __import__('datetime')).datetime("
                             "2030, 1, 2, tzinfo=d.UTC)",
                             "2030-01-02T00:00:00Z")):
            self.assertEqual(self.ends(self.queue("evaluates", text))["result"],
                             value)

    def test_a_result_that_cannot_be_stored_makes_its_reader_raise(self):
        for id in (self.queue("evaluates", "[float('nan')]"),
                   self.queue("evaluates", "2 ** 70"),
                   self.replaced_by(shop.evaluates.s("float('inf')"))):
            with self.assertRaisesRegex(stint.Error, "could not be kept"):
                client.results([id], WAIT_S, group="celery")

    def test_it_gets_the_result_of_its_successor(self):
        add, big = shop.add, "x" * 400_000
        ids = {self.queue("replaced"): 3,
               self.queue("retries", 1, queue="mail:eu", countdown=1):
                   "mail:eu",
               self.replaced_by(shop.replaced.s().set(queue="mail:eu")): 3,
               self.replaced_by(shop.flaky.s(2)): 2,
               self.replaced_by(add.s(1, 2) | add.s(3) | add.s(4)): 10,
               self.replaced_by(add.s(1) | add.s(5).set(queue="mail:eu")): 6,
               self.replaced_by(celery.group(add.s(1), add.s(2))): [1, 2],
               self.replaced_by(celery.chord([add.s(4), add.s(5)],
                                             shop.total.s())): 9,
               self.replaced_by(shop.evaluates.s("'x' * 400_000")): big}
        for id, value in ids.items():
            self.assertEqual(client.results([id], WAIT_S, group="celery"),
                             [value])

    def test_it_fails_with_its_successor_and_so_does_its_dependent(self):
        for signature in (shop.fails.s(), shop.fails.s() | shop.add.s(),
                          celery.group(shop.fails.s(), shop.add.s(1))):
            id = self.replaced_by(signature)
            dependent = client.queue_task("add", [1], group="celery",
                                          depends_on=[id])
            self.assertIn("OSError: down", self.ends(id, "FAILED")["error"])
            self.assertEqual(self.ends(dependent, "FAILED")["runs"], [])
        client.requeue_task(id)
        self.ends(id, "FAILED")
        self.assertEqual(len(shop.noted("runs." + id)), 1)

    def test_the_work_runs_once_however_it_is_requeued(self):
        def successor_first(id):
            successor, = ids_with(id) - {id}
            client.requeue_task(successor)
            self.ends(successor)
            client.requeue_task(id)

        requeues = (client.requeue_task, successor_first,
                    lambda id: client.requeue_task(id, reset=True),
                    lambda id: client.act("requeue", id_prefix=id))
        for requeue in requeues:
            keys = [uuid.uuid4().hex for _ in range(2)]
            ids = (self.replaced_by(shop.charges.s(keys[0])),
                   self.queue("charges", keys[1], moves=True))
            for key, id in zip(keys, ids):
                self.ends(id, "FAILED")
                shop.note("up." + key)
                requeue(id)
                self.assertEqual(self.ends(id)["result"], 1)
                successor, = ids_with(id) - {id}
                self.ends(successor)
                self.assertEqual(len(shop.noted("charged." + key)), 1)

    def test_a_requeue_goes_on_at_the_failed_step_of_a_chain(self):
        shop.note("up.first")
        id = self.replaced_by(shop.charges.si("first")
                              | shop.charges.si("second") | shop.add.s(1))
        self.ends(id, "FAILED")
        shop.note("up.second")
        client.requeue_task(id)
        self.assertEqual(self.ends(id)["result"], 2)
        self.assertEqual(len(shop.noted("charged.first")), 1)
        client.requeue_task(id)  # It has completed, so it begins anew.
        self.assertEqual(self.ends(id)["result"], 3)

    def test_a_new_task_with_the_same_id_has_no_successor(self):
        for runs in 1, 2:
            client.queue_task("hands_on", [dict(shop.fails.s())],
                              group="celery", id="reused")
            self.ends("reused", "FAILED")
            self.assertEqual(len(shop.noted("runs.reused")), runs)
            client.delete_task("reused")

    def test_it_holds_no_slot_and_is_stopped_with_its_successor(self):
        later = shop.add.s(1).set(countdown=3600)
        ids = [self.replaced_by(later) for _ in range(3)]  # for two slots
        for id in ids:
            self.until_it_waits(id)
        for id, act, status in zip(
                ids, (client.run_now, client.stop_task, client.delete_task),
                ("COMPLETED", "STOPPED", "FAILED")):
            act(*ids_with(id) - {id})
            self.ends(id, status)
            self.assertEqual(len(shop.noted("runs." + id)), 1)

    def test_its_successor_may_name_its_limit(self):
        client.set_limit("alone", running=1, group="celery")
        for limit in "alone", "alone/ann":
            successor = shop.add.s(1).set(stint={"limits": [limit]})
            id = client.queue_task("hands_on", [dict(successor)],
                                   group="celery", limits=[limit])
            self.assertEqual(self.ends(id)["result"], 1)

    def test_a_workflow_calls_it(self):
        @stint.task
        def calls_celery(text):
            return stint.current_run().call("child", {
                "function": "hands_on", "group": "celery"},
                dict(shop.evaluates.s(text))).get("a")

        with stint.Worker(url=URL, program=STINT):
            id = client.queue_task("calls_celery", ["{'a': 'x' * 5000}"])
            self.assertEqual(self.ends(id)["result"], "x" * 5000)
            id = client.queue_task("calls_celery", ["{'a': float('nan')}"],
                                   retry_failed=0)
            self.assertIn("not stored", self.ends(id, "FAILED")["error"])

    def test_it_fails_if_stint_does_not_serve_the_successor(self):
        worker = Worker("--group", "own", settings=repr(
            {"broker_transport_options": {"stint_queues": ["own"]}}))
        self.addCleanup(worker.end)
        away = dict(shop.add.s(1).set(queue="other"))
        for signature in away, dict(shop.hands_on.s(away).set(queue="own")):
            id = client.queue_task("hands_on", [signature], group="own")
            self.assertIn("the queue other, which Stint does not serve",
                          self.ends(id, "FAILED")["error"])


class Options(Case):
    def test_a_span_among_the_options_of_stint(self):
        for span in datetime.timedelta(hours=5), "5h":
            result = shop.add.apply_async([1], stint={"result_ttl": span})
            self.assertEqual(self.ends(result.id)["result_ttl"], 18000)

    def test_countdown_and_eta(self):
        eta = datetime.datetime(2090, 1, 1, tzinfo=datetime.UTC)
        later = shop.add.apply_async([1], eta=eta)
        self.assertRegex(self.task(later.id)["start_time"], "^2090-01-01T00:00")
        began = datetime.datetime.now(datetime.UTC)
        self.get(shop.add.apply_async([1], countdown=0.5))
        self.assertGreater((began.now(began.tzinfo) - began).total_seconds(),
                           0.499)

    def test_expires(self):
        result = shop.add.apply_async([1], expires=-1)
        self.assertRaises(exceptions.TaskRevokedError, self.get, result)
        self.ends(result.id, "STOPPED")
        self.assertEqual(shop.noted(result.id), ["task_revoked"])
        self.assertRegex(self.worker.log(), result.id + " .* status=STOPPED")

    def test_priority_0_goes_first(self):
        with Paused():
            held = shop.holds.apply_async(["priority"], priority=0)
            results = [shop.marks.apply_async(["order", n], priority=n)
                       for n in (9, 1, 5)]
        for result in results:
            self.get(result)
        shop.note("priority")
        self.get(held)
        self.assertEqual(shop.noted("order"), [1, 5, 9])

    def test_time_limits(self):
        self.assertEqual(self.get(shop.tidies.delay()), "tidied")
        for result in (shop.holds.apply_async(time_limit=1),
                       app.send_task("deaf", time_limit=None)):
            self.assertRaises(exceptions.TimeLimitExceeded, self.get, result)
            self.assertIn("TimeLimitExceeded",
                          self.ends(result.id, "FAILED")["error"])
            self.assertIn("task_failure", shop.noted(result.id))

    def test_the_hard_time_limit_ends_the_process(self):
        for result in map(shop.leaves_threads.delay, (False, True)):
            self.assertRaises(exceptions.TimeLimitExceeded, self.get, result)
            self.ends(result.id, "FAILED")
        for pid in shop.noted("pids"):
            self.until(lambda pid=pid: not os.path.exists("/proc/%d" % pid))

    def test_a_bare_except_does_not_hide_the_time_limit(self):
        for result in [task.apply_async([then], time_limit=1,
                                        link=shop.marks.si("linked"))
                       for task, then in ((shop.swallows, "return"),
                                          (shop.swallows, "retry"),
                                          (shop.swallows, "raise"),
                                          (shop.swallows_around, "return"))]:
            self.assertRaises(exceptions.TimeLimitExceeded, self.get, result)
            self.ends(result.id, "FAILED")
            self.assertEqual(ids_with(result.id), {result.id})
        self.assertEqual(shop.noted("linked"), [])

    def test_a_task_without_a_time_limit_has_none(self):
        for limit in None, 10**12:
            self.assertGreater(self.get(shop.time_left.apply_async(
                time_limit=limit)), 365 * 86400)

    def test_rate_limit(self):
        self.assertEqual(self.get(shop.rated.delay()), "ran")
        second = shop.rated.delay()
        stranger = celery.Celery(broker=app.conf.broker_url,
                                 set_as_current=False)
        stranger.conf.broker_transport = app.conf.broker_transport
        shop.rated.rate_limit = None  # as for a sender that lacks the task
        self.addCleanup(setattr, shop.rated, "rate_limit", "1/h")
        third = stranger.send_task("rated")
        self.assertIn("queued again", self.ends(third.id)["result"])
        self.until(lambda: client.limits("rate.rated", group="celery")[0][
            "tasks_waiting"] == 2)
        self.assertIn("rate.rated", str(client.why(second.id)))
        app.control.rate_limit("rated", "100/s")
        self.assertEqual(self.get(app.AsyncResult(third.id)), "ran")

    def test_a_command_gives_a_rate_to_a_task_that_has_none(self):
        def command(rate):
            self.assertIn("ok", str(app.control.rate_limit(
                "talks", rate, reply=True, limit=1, timeout=WAIT_S)))

        def how(result):
            found = app.control.inspect(limit=1, timeout=WAIT_S).query_task(
                result.id)
            return [one[0] for got in found.values() for one in got.values()]

        command("1/h")
        self.addCleanup(command, 0)
        first = shop.talks.delay()
        self.get(first)
        rest = [shop.talks.delay() for _ in range(3)]
        self.until(lambda: client.limits("rate.talks", group="celery")[0][
            "tasks_waiting"] == 3)
        self.assertEqual([how(one) for one in rest], [["reserved"]] * 3)
        command(0)
        for one in rest:
            self.get(one)
        with Paused():
            due, later = shop.add.delay(1), shop.add.apply_async([1],
                                                                 countdown=999)
            self.assertEqual([how(due), how(later)],
                             [["reserved"], ["scheduled"]])
            later.revoke()

    def test_options_of_stint(self):
        client.set_limit("api", running=5, group="celery")
        with Paused():
            first, second, other = map(shop.once.delay, "aab")
            limited = shop.add.apply_async([1], stint={"limits": ["api/acme"]})
        self.assertEqual([self.get(first), self.get(other)], ["a", "b"])
        with self.assertRaisesRegex(exceptions.TaskRevokedError, first.id):
            self.get(second)
        self.assertEqual(self.ends(limited.id)["limits"], ["api/acme"])
        with self.assertRaisesRegex(stint.Refused, "retry_failed: is not an"):
            shop.add.apply_async([1], stint={"retry_failed": 1})


class Failures(Case):
    def test_a_failure_can_be_requeued(self):
        result = shop.fails_once.apply_async(
            link_error=shop.marks.si("errback"))
        self.assertRaises(KeyError, self.get, result)
        task = self.ends(result.id, "FAILED")
        self.assertEqual(task["error"], "KeyError: 'no such user'")
        self.assertIn("Traceback", task["output"])
        self.until(lambda: shop.noted("errback") == [1])
        client.requeue_task(result.id)
        self.ends(result.id)
        self.assertEqual(self.get(app.AsyncResult(result.id)), "mended")

    def test_retries_are_runs_of_one_task(self):
        result = shop.flaky.delay(2)
        self.assertEqual(self.get(result), 2)
        self.assertEqual([run["error"] for run in self.ends(result.id)["runs"]],
                         [None, "OSError: try 1", "OSError: try 0"])
        result = shop.flaky.delay(3)
        self.assertRaises(OSError, self.get, result)
        self.assertEqual(len(self.ends(result.id, "FAILED")["runs"]), 3)

    def test_a_retry_waits_in_redis(self):
        result = shop.retries.delay(1, countdown=3600)
        self.until(lambda: self.task(result.id)["times_failed"])
        soon = (datetime.datetime.now(datetime.UTC)
                + datetime.timedelta(minutes=30))
        self.assertGreater(self.task(result.id)["next_run_time"],
                           soon.isoformat())
        client.run_now(result.id)
        self.assertEqual(self.get(result), "celery")

    def test_a_retry_in_another_queue(self):
        # Without a countdown, Celery's backend may write RETRY over SUCCESS.
        result = shop.retries.apply_async(
            [1], {"countdown": 3, "queue": "mail:eu"}, stint={"unique": "k"})
        self.assertEqual(self.get(result), "mail:eu")
        later, = ids_with(result.id) - {result.id}
        self.assertIn("goes on as the task " + later,
                      self.ends(result.id)["result"])

    def test_ignore_and_reject(self):
        self.ends(shop.ignores.delay().id)
        self.assertEqual(self.get(shop.rejects.delay()), "again")

    def test_a_process_that_dies(self):
        result = shop.crashes.delay()
        self.assertRaises(exceptions.WorkerLostError, self.get, result)
        self.ends(result.id, "FAILED")
        self.assertEqual(self.runs(result), 1)
        self.assertIs(self.get(shop.crashes_late.delay(1)), True)
        result = shop.crashes_late.delay(99)
        self.assertRaises(exceptions.WorkerLostError, self.get, result)
        self.assertEqual(self.runs(result), 5)
        self.ends(result.id, "FAILED")
        self.assertEqual(shop.noted(result.id).count("task_failure"), 1)

    def test_a_loop_that_swallows_its_time_limit_is_killed(self):
        result = shop.swallows_long.delay()
        self.assertRaises(exceptions.TimeLimitExceeded, self.get, result)
        self.assertIn("TimeLimitExceeded",
                      self.ends(result.id, "FAILED")["error"])
        self.assertLessEqual(self.runs(result), 1)
        self.assertEqual(shop.noted("ends." + result.id), [])
        self.until(lambda: "task_failure" in shop.noted(result.id))
        status = client.task_status(result.id, group="celery", runs=True)
        self.assertEqual(len(status["runs"]), 1)  # It has not queued again.

    def test_handlers_are_outside_the_time_limit(self):
        result = shop.slow_to_fail.apply_async(link_error=shop.marks.si("slow"))
        self.assertIn("TimeLimitExceeded",
                      self.ends(result.id, "FAILED")["error"])
        self.until(lambda: shop.noted("slow"))
        self.assertEqual(shop.noted("slow"), [1])
        # Older releases of Celery call no on_failure at a hard limit.
        self.assertIn(shop.noted("handler." + result.id),
                      (["begins", "ends"], []))

    def test_a_failure_that_a_crash_overtakes_stays_final(self):
        result = shop.fails_and_crashes.delay()
        self.assertIn("OSError", self.ends(result.id, "FAILED")["error"])
        self.assertLessEqual(self.runs(result), 1)

    def test_a_breaker_counts_failures(self):
        client.set_breaker(2, 3600, group="feeds")
        results = [shop.fails.apply_async(queue="feeds") for _ in range(2)]
        self.until(lambda: client.breakers(group="feeds")["functions"])
        client.set_breaker(0, group="feeds")
        for result in results:
            self.assertEqual(self.ends(result.id, "FAILED")["error"],
                             "OSError: down")
            self.assertEqual(shop.noted(result.id).count("task_prerun"), 1)


class Endings(Case):
    """Celery is told of each way in which Stint ends a task."""

    def assert_chord_fails(self, result):
        self.until(result.ready)
        self.assertIsInstance(result.result, exceptions.ChordError)

    def test_stop_what_waits(self):
        first, retried = (shop.add.apply_async([1], countdown=3600),
                          shop.retries.delay(1, countdown=3600))
        self.until(lambda: self.task(retried.id)["times_failed"])
        for result in first, retried:
            client.stop_task(result.id)
        for result in first, retried:
            self.assert_revoked(result)

    def test_stop_a_run_that_has_to_be_killed(self):
        result = shop.stubborn.delay()
        self.until(lambda: self.runs(result))
        client.stop_task(result.id)
        self.assert_revoked(result)

    def test_stop_a_run_with_a_bare_except(self):
        result = shop.swallows.delay("return")
        self.until(lambda: self.runs(result))
        client.stop_task(result.id)
        self.assert_revoked(result)

    def test_stop_a_part_of_a_chord(self):
        result = celery.chord([shop.add.s(1), shop.add.s(2).set(
            countdown=3600, task_id="part")])(shop.total.s())
        client.stop_task("part")
        self.assert_chord_fails(result)
        chain = shop.add.s(2).set(countdown=3600, task_id="step") | shop.add.s()
        result = celery.chord([shop.add.s(1), chain])(shop.total.s())
        client.stop_task("step")
        self.assert_chord_fails(result)

    def test_a_requeued_member_says_that_its_chord_stays_failed(self):
        member = shop.fails_once.s().set(task_id="member")
        self.assert_chord_fails(
            celery.chord([member, shop.add.s(1)])(shop.total.s()))
        self.ends("member", "FAILED")
        client.requeue_task("member")
        task = self.ends("member")
        for text in task["result"], task["output"]:
            self.assertIn("does not fix its chord", text)

    def test_duplicates_within_a_chord_and_a_chain(self):
        with Paused():
            twice = celery.chord(map(shop.once.s, "eef"))(shop.shows.s())
            last = (shop.once.s("e") | shop.shows.s()).delay()
        self.assert_chord_fails(twice)
        self.assertEqual(last.state, "REVOKED")

    def edited(self, signature, **options):
        """Sends a task, and gives it other options as an operator could."""
        with Paused():
            result = signature.delay()
            task = self.task(result.id)
            client.delete_task(result.id)
            client.queue_task(task["function"], task["args"], task["vars"],
                              id=result.id, group="celery", **options)
        return result

    def test_a_stop_time(self):
        result = self.edited(shop.add.s(1), stop_time="+0.5s", disabled=True)
        self.assert_revoked(result, "EXPIRED")

    def test_a_crash_and_a_timeout_without_a_next_run(self):
        crashed = self.edited(shop.crashes.s().on_error(shop.marks.si("late")))
        timed_out = self.edited(shop.holds.s(), timeout=0.5)
        self.assertRaisesRegex(RuntimeError, "signal|KILL", self.get, crashed)
        self.until(lambda: shop.noted("late") == [1])
        self.assertRaises(exceptions.TimeLimitExceeded, self.get, timed_out)

    def test_a_failure_is_told_once(self):
        failed = shop.fails.apply_async(ignore_result=True,
                                        link_error=shop.marks.si("only-errback"))
        self.ends(failed.id, "FAILED")
        self.until(lambda: any(failed.id.encode() in one for one in
                               shop.notes.zrange("stint-celery:seen:celery", 0,
                                                 -1)))
        self.assertEqual(shop.noted("only-errback"), [1])

    def test_calls_that_a_unique_key_drops(self):
        def call(n, how):
            return shop.add.s(n).set(stint={"unique": "k", "on_duplicate": how})

        with Paused():
            first = call(1, "replace").delay()
            replaced = celery.chord([call(2, "replace"), shop.add.s(1)])(
                shop.total.s())
            last = call(3, "replace").delay()
            dropped = celery.chord([call(4, "keep"), shop.add.s(1)])(
                shop.total.s())
        self.assertEqual(self.get(last), 3)
        with self.assertRaisesRegex(exceptions.TaskRevokedError, last.id):
            self.get(first)
        self.assert_chord_fails(replaced)
        self.assert_chord_fails(dropped)
        self.assertEqual(shop.notes.keys("stint-celery:calls:*"), [])


class Control(Case):
    def test_revoke_what_waits(self):
        result = shop.add.apply_async([1], countdown=3600)
        result.revoke()
        self.assertEqual(self.task(result.id)["status"], "STOPPED")
        self.assert_revoked(result)
        client.requeue_task(result.id)  # that outranks the revocation
        self.assertEqual(self.ends(result.id)["result"], "1")

    def test_revoke_lets_a_run_finish_and_drops_what_follows(self):
        last = (shop.holds.s("revoked") | shop.add.s(1)).delay()
        self.until(lambda: self.runs(last.parent))
        last.revoke()  # and its parent
        app.control.revoke(last.parent.id, reply=True, limit=1, timeout=WAIT_S)
        shop.note("revoked")
        self.assertEqual(self.get(last.parent), 1)
        self.assert_revoked(last)

    def test_terminate_and_requeue(self):
        result = shop.holds.delay("terminated")
        self.until(lambda: self.runs(result))
        result.revoke(terminate=True)
        self.assert_revoked(result)
        shop.note("terminated")
        client.requeue_task(result.id)
        self.assertEqual(self.ends(result.id)["result"], "2")

        result = shop.holds.delay("stopped")
        self.until(lambda: self.runs(result))
        client.stop_task(result.id)
        self.assert_revoked(result)
        shop.note("stopped")
        client.requeue_task(result.id)
        self.assertEqual(self.ends(result.id)["result"], "2")

    def test_revoke_by_stamps(self):
        running, later = (shop.holds.s() for _ in range(2))
        for one in running, later:
            one.stamp(order="17")
        result = running.delay()
        self.until(lambda: self.runs(result))
        app.control.revoke_by_stamped_headers({"order": "17"}, terminate=True)
        self.assert_revoked(result)
        self.assert_revoked(later.delay())

    def test_inspect(self):
        inspect = app.control.inspect(limit=1, timeout=WAIT_S)
        (name, pong), = inspect.ping().items()
        self.assertEqual((name[:4], pong), ("one@", {"ok": "pong"}))
        self.assertIn("shows <it>", inspect.registered()[name])
        result = shop.holds.delay("inspected")
        later = shop.add.apply_async([1], countdown=3600)
        self.until(lambda: self.runs(result))
        self.assertIn((result.id, "holds", ["inspected"]), [
            (one["id"], one["name"], one["args"])
            for one in inspect.active()[name]])
        self.assertIn(later.id, [one["request"]["id"]
                                 for one in inspect.scheduled()[name]])
        self.assertEqual(inspect.stats()[name]["pool"]["max-concurrency"], 2)
        self.assertEqual(
            app.control.pool_grow(reply=True, limit=1, timeout=WAIT_S),
            [{name: {"error": "Stint does not support this command"}}])
        shop.note("inspected")
        self.get(result)

    def test_length_and_purge(self):
        with Paused(), app.connection() as connection:
            due, later = (shop.add.apply_async([1], countdown=n)
                          for n in (0, 3600))
            channel = connection.default_channel
            for passive in True, False:
                self.assertEqual(
                    channel.queue_declare("celery", passive).message_count, 1)
            self.assertEqual(channel.queue_purge("celery"), 1)
        self.assertRaises(stint.NotFound, self.task, due.id)
        self.assertEqual(self.task(later.id)["status"], "QUEUED")
