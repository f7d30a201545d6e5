# SPDX-License-Identifier: MIT
"""Events and Flower, celery-batches, and other schedulers than Celery's."""
import contextlib
import json
import queue
import threading
import urllib.request

from celery_tools import URL, WAIT_S, Case, client, flush, shop
from redis_server import reserve_port

WORKERS_HAVE_SENT = "workers 2200-01-01T00:00:00+00:00"
ENTRIES = repr({"redbeat_redis_url": URL, "redbeat_lock_key": None,
                "beat_max_loop_interval": 0.1, "beat_schedule": {
                    name: {"task": "marks", "args": [name], "schedule": 0.1}
                    for name in ("theirs", "ours")}})


class Addons(Case):
    def setUp(self):
        flush()

    def listen(self):
        """Returns a queue that gets all events."""
        events = queue.Queue()
        connection = shop.app.connection()
        receiver = shop.app.events.Receiver(connection, {"*": events.put})
        thread = threading.Thread(target=receiver.capture, daemon=True,
                                  kwargs={"wakeup": False})
        thread.start()
        self.addCleanup(connection.release)
        self.addCleanup(thread.join, WAIT_S)
        self.addCleanup(setattr, receiver, "should_stop", True)
        self.until(lambda: shop.notes.pubsub_numpat())
        return events

    def test_events_by_the_flag(self):
        events, seen = self.listen(), []

        def types(id):
            while not events.empty():
                seen.append(events.get())
            return [one["type"] for one in seen if one.get("uuid") == id]

        worker = self.python("-m", "celery", "-A", "celery_app", "worker", "-E",
                             "-c", "1")
        # `revoke` looks in the fleet's groups. After the flush, this process
        # may take ten seconds to register them again, so we wait until the
        # worker has registered them.
        self.until(lambda: "worker-online" in types(None) and any(
            row["group"] == "celery" for row in client.stats()))
        begins = ["task-received", "task-started"]
        later = shop.add.apply_async([1], countdown=3600)
        later.revoke()
        for result, wanted in (
                (shop.flaky.delay(1),
                 [*begins, "task-retried", *begins, "task-succeeded"]),
                (shop.fails.delay(), [*begins, "task-failed"]),
                (shop.crashes.delay(), [*begins, "task-failed"]),
                (later, ["task-received", "task-revoked"])):
            self.until(lambda id=result.id, last=wanted[-1]: last in types(id))
            self.assertEqual(types(result.id), wanted)
        worker.end()
        self.until(lambda: "worker-offline" in types(None))
        last = seen[-1]
        self.assertEqual((types(None)[0], last["active"], last["processed"]),
                         ("worker-online", 0, 4))

    def test_flower(self):
        def page(path):
            with contextlib.suppress(OSError), urllib.request.build_opener(
                    urllib.request.ProxyHandler({})).open(
                    "http://127.0.0.1:%d/%s" % (port, path)) as answer:
                return answer.read().decode()
            return ""

        def api(path):
            return json.loads(page("api/" + path) or "{}")

        events, port = self.listen(), reserve_port()
        self.start("--concurrency", "1", "--name", "one")
        self.get(shop.add.delay(1))
        self.until(lambda: "heartbeat_sent" in dict(shop.noted("signals")))
        self.assertTrue(events.empty())  # nobody has asked for them

        self.python("-m", "celery", "-A", "celery_app", "flower",
                    "--address=127.0.0.1", "--port=%d" % port,
                    "--inspect_timeout=3000", FLOWER_UNAUTHENTICATED_API="1")
        (name, is_alive), = self.until(lambda: api("workers?status=1")).items()
        self.assertEqual((name.partition("@")[0], is_alive), ("one", True))
        # Flower asks for a heartbeat at once, and for tasks' events later.
        self.until(lambda: self.get(shop.add.delay(1)) and api("tasks"))
        id = shop.add.delay(1, 2).id
        self.until(lambda: api("task/info/" + id).get("state") == "SUCCESS")
        self.assertEqual(
            [api("task/info/" + id)[key]
             for key in ("name", "args", "result", "worker")],
            ["add", "(1, 2)", "3", name])
        self.until(lambda: "holds_late" in page("worker/" + name))
        self.assertIn("SUCCESS", page("task/" + id))

    def test_a_task_of_celery_batches_waits(self):
        waiting = shop.app.send_task("counts", [1])
        worker = self.start("--concurrency", "1", app="celery_addons")
        self.assertEqual(self.get(shop.app.send_task("needs_none")), "ran")
        self.assertRegex(worker.log(), "Strategy of counts: .* its calls wait")
        task = self.task(waiting.id)
        self.assertEqual((task["status"], task["runs"]), ("QUEUED", []))

    def test_waiting_calls_go_to_celery_once_new_calls_do(self):
        rerouted = """{"task_routes": {"counts": "batches"},
            "broker_transport_options": {"stint_queues": ["celery"]}}"""
        for settings, name in ((rerouted, "batches"),
                                ('{"broker_transport": None}', "celery")):
            flush()
            calls = [shop.app.send_task("counts", [n]) for n in (1, 2)]
            drain = self.start("--drain", "--concurrency", "1", "--group",
                               "celery", app="celery_addons", settings=settings)
            self.assertEqual(drain.process.wait(WAIT_S), 0)
            self.assertNotIn("its calls wait", drain.log())
            self.assertEqual([self.task(one.id)["status"] for one in calls],
                             ["COMPLETED"] * 2)
            worker = self.python("-m", "celery", "-A", "celery_addons",
                                 "worker", "-c", "1", "-Q", name,
                                 settings=settings)
            self.until(lambda: shop.noted("counted"))
            self.assertEqual(shop.noted("counted"), [[1, 2]])
            worker.process.terminate()
            worker.process.wait(WAIT_S)

    def test_any_scheduler_leaves_out_the_ticks_of_the_workers(self):
        def sent(name):
            return sum(task["args"] == [name]
                       for task in client.search(function="marks", limit=None))

        for scheduler in "redbeat.RedBeatScheduler", "celery_addons.Scheduler":
            flush()
            shop.notes.set("stint-celery:tick:beat.shop:theirs",
                           WORKERS_HAVE_SENT)
            beat = self.python("-m", "celery", "-A", "celery_addons", "beat",
                               "-S", scheduler, settings=ENTRIES)
            self.until(lambda: sent("ours") >= 3)
            beat.end()
            self.assertEqual(sent("theirs"), 0, scheduler)
            self.assertRegex(shop.notes.get("stint-celery:tick:beat.shop:ours"),
                             b"^beat ")
