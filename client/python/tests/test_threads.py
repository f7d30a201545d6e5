# SPDX-License-Identifier: MIT
"""Threads get their turns in order, and those that wait go together.
The tests hold the turns themselves, so none depends on timing."""
import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from redis_server import PATIENCE_S, until
from test_gather import Case, caller, echo

import stint
from stint._connection import shared_reads, turns
from stint._queueing import send_shared


class Threads(Case):
    def setUp(self):
        super().setUp()
        self.client = stint.Client(self.server.url, timeout=PATIENCE_S)
        self.addCleanup(self.client.close)
        stint.set_default_client(self.client)
        self.link = self.client._link
        self.pool = ThreadPoolExecutor(20)
        self.addCleanup(self.pool.shutdown)
        echo.delay(0)
        self.sent()
        self.line = self.link.caller.turns.line()
        self.held = [turns.Turn() for _ in range(turns.CALLS_MAX)]
        self.line += self.held
        self.addCleanup(self.release)

    def release(self, n=turns.CALLS_MAX):
        for turn in self.held[:n]:
            turns.leave(self.line, turn)

    def waiting(self, *calls):
        """Starts each call when the one before it waits for a turn."""
        def counted(call, t, who):
            if has_joined := join(call, t, who):
                joined.release()
            return has_joined

        join, joined = send_shared.SharedCall.join, threading.Semaphore(0)
        futures = []
        with mock.patch.object(send_shared.SharedCall, "join", counted):
            for call in calls:
                futures.append(self.pool.submit(call))
                self.assertTrue(joined.acquire(timeout=PATIENCE_S))
                until(lambda: self.line[-1].bell)
        return futures

    def outcomes(self, *calls):
        futures = self.waiting(*calls)
        self.release(1)
        got = [one.exception() or one.result() for one in futures]
        self.release()
        self.assertEqual(self.line, [])
        return got

    def test_turns_come_in_the_order_of_the_calls(self):
        order, futures = [], []
        for n in range(10):
            futures.append(self.pool.submit(
                self.link.caller.turns.call, order.append, (n,)))
            until(lambda n=n: len(self.line) == turns.CALLS_MAX + n + 1)
        self.release(1)
        self.link.caller.turns.call(order.append, (10,))  # passes nobody
        self.assertEqual(order, list(range(11)))

    def test_a_turn_that_nobody_ends(self):
        self.link.deadline.timeout_s = 0.05
        self.assertRaises(stint.Unreachable, echo.delay, 1)
        self.link.deadline.timeout_s = PATIENCE_S
        echo.delay(2)
        self.assertEqual(self.queued(), [0, 2])

    def test_tasks_of_all_kinds_share_a_call(self):
        def hooked():
            caller.set("me")
            return echo.delay(5)

        trace = "00-%s-%s-01" % ("1" * 32, "2" * 16)
        jobs = self.outcomes(
            lambda: echo.delay(1),
            lambda: echo.options(limits=["api/a"]).delay(2),
            lambda: echo.options(unique=True).delay(3),
            lambda: echo.options(unique=True).delay(3),
            lambda: echo.options(id="mine", traceparent=trace).delay(4), hooked)
        (call,) = self.sent()
        self.assertEqual(len(call) // 6, 6)
        self.assertIn(b'"context":{"caller":"me"}', call[-1])
        self.assertEqual([job.status()["args"][0] for job in jobs],
                         [1, 2, 3, 3, 4, 5])
        self.assertEqual(self.queued(), list(range(6)))
        self.assertEqual(jobs[4].status()["traceparent"], trace)

    def test_a_refusal_is_only_that_of_its_caller(self):
        self.server.stint("limit", "api", "--waiting", "1")
        same, limited = echo.options(id="a"), echo.options(limits=["api"])
        got = self.outcomes(
            lambda: same.delay(1), lambda: same.delay(1),
            lambda: echo.options(priority=13).delay(9),
            lambda: limited.delay(2), lambda: limited.delay(9),
            lambda: echo.delay(3))
        self.assertEqual([list(getattr(one, "errors", ())) for one in got],
                         [[], ["id"], ["rules"], [], ["limits"], []])
        self.assertEqual(got[1].code, "EXISTS")
        self.assertEqual(self.queued(), [0, 1, 2, 3])

    def test_a_call_is_bounded(self):
        self.outcomes(*[lambda: echo.delay("x" * 200000)] * 3)
        self.assertEqual(self.sizes(), [2, 1])

    def test_a_group_that_has_got_parts(self):
        self.server.stint("group", "wide", "--parts", "3")
        self.release()
        self.link.register("wide")  # with the one part that it believes in
        self.line += self.held
        wide = echo.options(group="wide")
        self.outcomes(*(lambda n=n: wide.delay(n) for n in range(1, 9)))
        self.assertEqual(self.queued(), list(range(9)))

    def test_the_deadline_of_one_caller_is_not_that_of_the_others(self):
        def hasty():
            self.link.deadline.timeout_s = 0.5  # of this thread
            return echo.delay(9)

        for n, at in (1, 0), (2, 1):  # The first of a call sends it.
            calls = [lambda n=n: echo.delay(n)]
            calls.insert(at, hasty)
            with mock.patch.object(turns.Turns, "_drop_overdue"):
                futures = self.waiting(*calls)
                self.assertIsInstance(futures.pop(at).exception(),
                                      stint.Unreachable)
            self.release()
            futures[0].result()
            self.line += self.held
            self.pool = ThreadPoolExecutor(2)
        self.release()
        self.assertEqual(self.queued(), [0, 1, 2])

    def test_a_sender_that_is_interrupted_before_the_reply(self):
        def interrupted(*args):
            send(*args)
            raise KeyboardInterrupt

        send = send_shared.send_once
        with mock.patch.object(send_shared, "send_once", interrupted):
            got = self.outcomes(lambda: echo.delay(1), lambda: echo.delay(2),
                                lambda: echo.options(id="a").delay(3))
        self.assertIsInstance(got[0], KeyboardInterrupt)
        self.assertEqual([job.status()["args"] for job in got[1:]], [[2], [3]])
        self.assertEqual(self.queued(), [0, 1, 2, 3])

    def test_the_handler_of_a_signal_queues_while_its_thread_waits(self):
        def signal_and_release():
            until(lambda: len(self.line) == turns.CALLS_MAX + 1)
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
            until(lambda: len(self.line) == turns.CALLS_MAX + 2)
            self.release()

        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(
            signal.SIGUSR1, lambda *_: echo.delay(2)))
        self.pool.submit(signal_and_release)
        echo.delay(1)
        self.assertEqual(self.queued(), [0, 1, 2])

    @mock.patch.object(shared_reads, "VERBS", ())  # Each stands in line.
    def test_callers_that_miss_the_functions_together_load_them_once(self):
        redis = self.link.redis
        self.release()
        redis.execute_command("FUNCTION FLUSH")
        redis.config_resetstat()
        self.link.caller._is_loaded = False
        self.line += self.held
        futures = [self.pool.submit(self.client.stats) for _ in range(10)]
        until(lambda: len(self.line) == turns.CALLS_MAX + 10)
        self.release(1)
        self.assertEqual([len(one.result()) for one in futures], [1] * 10)
        self.assertEqual(
            redis.info("commandstats")["cmdstat_function|load"]["calls"], 1)

    def reading(self, *ids):
        """Returns the futures of reads that stand in line together."""
        futures = []
        for id in ids:
            futures.append(self.pool.submit(
                self.link.call, "read_stream", "main", id, 0))
            until(lambda: self.link.caller._trip
                  and len(self.link.caller._trip._reads) == len(futures))
        until(lambda: self.line[-1].bell)
        self.assertEqual(len(self.line), turns.CALLS_MAX + 1)
        return futures

    def queue_two(self):
        self.release()
        ids = echo.delay(1).id, echo.delay(2).id
        self.client.stop_task(ids[1])
        self.line += self.held
        return ids

    def test_reads_share_a_turn_but_no_error(self):
        waits, stopped = self.queue_two()
        futures = self.reading("none", waits, "none", stopped)
        self.release(1)
        self.assertEqual([type(one.exception()) for one in futures[::2]],
                         [stint.NotFound] * 2)
        self.assertEqual([one.result()[2] for one in futures[1::2]],
                         ["QUEUED", "STOPPED"])

    def test_looks_for_a_task_s_group_share_a_turn(self):
        ids = self.queue_two()
        everywhere = [{"main": [id], "other": [id]} for id in ids]
        looks = [self.link.group_names, *(
            lambda wanted=wanted: self.link.look_in(wanted)
            for wanted in everywhere)]
        futures = []
        for look in looks:
            futures.append(self.pool.submit(look))
            until(lambda: self.link.caller._trip
                  and len(self.link.caller._trip._reads) == len(futures))
        self.assertLessEqual(len(self.line), turns.CALLS_MAX + 1)
        self.release(1)
        self.assertEqual(futures[0].result(), ["main"])
        for id, one in zip(ids, futures[1:]):
            self.assertEqual({group: list(found) for group, found
                              in one.result().items()},
                             {"main": [id], "other": []})

    def test_reads_outlast_their_sender(self):
        first, second = self.reading(*self.queue_two())
        with mock.patch.object(self.link.caller, "_pipeline",
                               side_effect=KeyboardInterrupt):
            self.release(1)
            self.assertIsInstance(first.exception(), KeyboardInterrupt)
            self.assertEqual(second.result()[2], "STOPPED")

    def test_a_fork_has_its_own_line(self):
        (waits,) = self.waiting(lambda: echo.delay(1))
        with mock.patch.object(os, "getpid", lambda: 1):
            echo.delay(2)
        self.release()
        waits.result()
        self.assertEqual(self.queued(), [0, 1, 2])
