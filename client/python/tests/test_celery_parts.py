# SPDX-License-Identifier: MIT
"""The parts of stint.celery that need neither Redis nor a worker."""
import datetime
import os
import pathlib
import ssl
import subprocess
import sys
import types
import unittest
import zoneinfo
from unittest import mock

import celery
from celery.exceptions import ImproperlyConfigured
from celery.schedules import crontab, schedule

from stint._connection.url import Url
from stint.celery import Worker, _beat, _endings, _names, _unheeded
from stint.celery._node import connect, shares_of
from stint.celery._schedules import Schedules
from stint.celery._url import url_of

CLEANUP = "celery.backend_cleanup"


def app_with(**settings):
    app = celery.Celery("shop", set_as_current=False)
    app.conf.update(broker_transport="stint.celery:Transport", **settings)
    return app


class Urls(unittest.TestCase):
    def both(self, url, **settings):
        """Returns what Stint gets, and what kombu's own connections get."""
        connection = connect(app_with(broker_url=url, **settings))
        with mock.patch("redis.Redis.ping"), mock.patch(
                "kombu.transport.redis.Channel._create_client"):
            channel = connection.transport.Channel(connection.transport)
        return Url(url_of(connection)), channel._connparams()

    def test_plain(self):
        ours, theirs = self.both("redis://me:p%40ss%2F@db.example:7000/2")
        self.assertEqual((ours.nodes, ours.db, ours.user, ours.password),
                         ([("db.example", 7000)], 2, "me", "p@ss/"))
        self.assertEqual([theirs[key] for key in (
            "host", "port", "db", "username", "password")],
            ["db.example", 7000, 2, "me", "p@ss/"])
        self.assertEqual(self.both("redis://")[0].nodes, [("127.0.0.1", 6379)])

    def test_tls_is_never_dropped(self):
        for url, settings, verify in (
                ("rediss://h", {}, "none"),
                ("rediss://h?ssl_cert_reqs=required", {}, "full"),
                ("rediss://h?ssl_cert_reqs=CERT_NONE", {}, "none"),
                ("redis://h", {"broker_use_ssl": {
                    "ssl_cert_reqs": ssl.CERT_REQUIRED}}, "full")):
            ours, theirs = self.both(url, **settings)
            self.assertEqual((ours.is_tls, ours.verify), (True, verify))
            self.assertIn("SSL", theirs["connection_class"].__name__)

    def test_socket(self):
        for scheme in "socket", "redis+socket":
            ours, theirs = self.both(scheme + ":///run/r.sock?virtual_host=4")
            self.assertEqual((ours.path, ours.db), ("/run/r.sock", 4))
            self.assertEqual((theirs["path"].lstrip("/"), theirs["db"]),
                             ("run/r.sock", 4))

    def test_the_guide_moves_a_socket(self):
        app = celery.Celery(broker="redis+socket:///run/r.sock",
                            set_as_current=False)
        conf = app.conf
        conf.broker_transport = "stint.celery:Transport"
        self.assertFalse(hasattr(app.connection_for_write().transport, "takes"))
        conf.broker_read_url = conf.broker_write_url = (
            conf.broker_url.removeprefix("redis+"))
        for connection in app.connection_for_read(), app.connection_for_write():
            self.assertTrue(connection.transport.takes("celery"))

    def test_sentinels_and_prefix(self):
        ours, theirs = self.both(
            "sentinel://:pw@a:1/5;sentinel://:pw@b/5",
            broker_transport_options={
                "master_name": "m", "global_keyprefix": "shop:",
                "sentinel_kwargs": {"password": "other"}})
        self.assertEqual(
            (ours.nodes, ours.master, ours.db, ours.password, ours.own),
            ([("a", 1), ("b", 26379)], "m", 5, "pw",
             {"namespace": "shop_stint", "sentinel_password": "other"}))
        self.assertIn("Sentinel", theirs["connection_class"].__name__)

    def test_others(self):
        ours, _ = self.both("redis://h", broker_transport_options={
            "stint_url": "redis://other"})
        self.assertEqual(ours.nodes, [("other", 6379)])
        with self.assertRaisesRegex(ImproperlyConfigured, "needs a Redis"):
            url_of(connect(app_with(broker_url="amqp://h")))


class Switch(unittest.TestCase):
    def test_a_broker_in_memory_stays_there(self):
        app = app_with(broker_url="memory://")
        app.send_task("t", queue="in memory")
        with app.connection() as connection:
            self.assertEqual(connection.SimpleQueue("in memory").qsize(), 1)
        with self.assertRaisesRegex(ImproperlyConfigured, "needs a Redis"):
            Worker(app).__enter__()

    def test_wrong_options_are_refused(self):
        for options in ({"stint_queues": 5}, {"stint_queues": "[mail"},
                        {"stint_queue": ["mail"]}):
            with self.assertRaisesRegex(ImproperlyConfigured, "stint_queues"):
                app_with(broker_url="redis://", broker_transport_options=options
                         ).send_task("t")

    def test_settings_may_be_strings(self):
        for text in "mail, b", '["mail", "b"]':
            app = app_with(broker_transport_options={"stint_queues": text})
            self.assertEqual(shares_of(app, []), ["mail", "b", "beat.shop"])
        self.assertEqual([_beat.is_wanted(app_with(stint_beat=text))
                          for text in ("False", "0", "true", "")],
                         [False, False, True, True])
        with self.assertRaisesRegex(ImproperlyConfigured, "true or false"):
            _beat.is_wanted(app_with(stint_beat="never"))

    def test_a_worker_serves_the_chosen_queues_and_no_schedules(self):
        app = app_with(broker_transport_options={"stint_queues": ["mail"]})
        self.assertEqual(shares_of(app, []), ["mail", "beat.shop"])
        self.assertFalse(_beat.is_wanted(app))


class Beat(unittest.TestCase):
    def entry(self, when, **settings):
        self.app = app_with(result_expires=None, beat_schedule={
            "e": {"task": "t", "schedule": when}}, **settings)
        return _beat.entries_of(self.app)[0]

    def declared(self, when, **settings):
        entry = self.entry(when, **settings)
        return _beat.declaration_of(self.app, entry)

    def test_times(self):
        found = self.declared(crontab("*/20", "*", "sun", month_of_year="1,7"))
        self.assertEqual((found["cronline"], found["timezone"]),
                         ("0,20,40 * * 1,7 0", "UTC"))
        found, hour = self.declared(3600), datetime.timedelta(hours=1)
        self.assertEqual((found["period"], found["start_time"]), (hour, hour))

    def test_both_day_fields_must_match(self):
        entry = self.entry(crontab(0, 0, "mon", "1-7"), timezone="Asia/Tokyo")
        self.assertEqual(_beat.declaration_of(self.app, entry)["cronline"],
                         "0 0 1,2,3,4,5,6,7 * *")
        for day, sends in (7, True), (6, False):
            meant = datetime.datetime(2030, 1, day, tzinfo=zoneinfo.ZoneInfo(
                "Asia/Tokyo")).astimezone(datetime.UTC)
            run = types.SimpleNamespace(scheduled_time=meant, state=None,
                                        save=lambda _: True)
            with mock.patch.object(self.app, "send_task") as send:
                _beat.send(self.app, entry, run)
            self.assertEqual(send.called, sends)

    def test_refusals(self):
        class Lunar(schedule):
            pass

        for when, why in ((Lunar(5), "is a Lunar"), (0, "under a millisecond"),
                          (crontab(nowfun=datetime.datetime.now), "nowfun")):
            with self.assertRaisesRegex(ImproperlyConfigured, why):
                self.declared(when)

    def test_old_results_are_deleted_only_beside_other_ticks(self):
        own = {"beat_schedule": {"e": {"task": "t", "schedule": 5}}}
        for settings, names in (({}, []),
                                ({"stint_beat": True}, [CLEANUP]),
                                (own, [CLEANUP, "e"])):
            app = app_with(result_backend="disabled", **settings)
            self.assertEqual([entry.name for entry in Schedules(
                app, ["celery"], True, False).entries], names)

    def test_another_scheduler_keeps_its_work(self):
        self.assertTrue(_beat.is_wanted(app_with()))
        self.assertFalse(_beat.is_wanted(app_with(beat_scheduler="db:Own")))


class Unheeded(unittest.TestCase):
    def warning(self, app, change=lambda: None):
        early = _unheeded.early_settings(app)
        queues = list(app.amqp.queues.consume_from.values())
        change()
        return _unheeded.warning_for(app, early, queues)

    def test_what_has_an_effect_is_not_named(self):
        self.assertEqual(self.warning(app_with(
            worker_concurrency=3, broker_connection_retry_on_startup=True,
            stint_beat=False, beat_sync_every=1, broker_transport_options={
                "queue_order_strategy": "round_robin", "sep": ":"})), "")

    def test_slow_handlers_do_not_put_the_next_search_off(self):
        node = mock.MagicMock(groups=["celery", "beat"])
        redis, client = node.broker.redis, node.broker.client
        redis.hget.return_value, redis.hmget.return_value = 0, [0, 0]
        redis.time.return_value, redis.zscore.return_value = [1000], None
        client.stats.return_value = [
            {"failed": 1, "timeout": 0, "stopped": 0, "expired": 0}]
        client.search.return_value = [dict.fromkeys(
            ("id", "status", "queued_time", "last_run_time"), "a")]
        clock = [0]
        with (mock.patch.object(_endings, "time", monotonic=lambda: clock[0]),
              mock.patch.object(_endings, "_tell",
                                lambda *_: clock.insert(0, 5))):
            _endings.tell(node)
        self.assertEqual((clock[0], redis.pexpire.call_args.args[1]), (5, 0))

    def test_soft_limits_are_named_on_threads(self):
        app = app_with(task_soft_time_limit=5)
        self.assertEqual(self.warning(app), "")
        with mock.patch.dict(os.environ, STINT_CHILD_OPTIONS='{"threads": 4}'):
            self.assertIn("- soft_time_limit: ", self.warning(app))

    def test_each_kind_is_named(self):
        def unknown(**_):
            pass

        app = app_with(worker_prefetch_multiplier=1, worker_lost_wait=1,
                       broker_transport_options={
                           "queue_order_strategy": "priority"})
        app.steps["worker"].add(object)
        app.task(name="batch", Strategy="own:strategy", shared=False)(unknown)
        celery.signals.task_unknown.connect(unknown)
        self.addCleanup(celery.signals.task_unknown.disconnect, unknown)
        text = self.warning(app, lambda: app.conf.update(worker_concurrency=9))
        for name in ("worker_prefetch_multiplier: ", "worker_lost_wait",
                     "queue_order_strategy: ", "bootsteps", "Strategy of batch",
                     "task_unknown: ", "change of worker_concurrency"):
            self.assertIn(name, text)

    def test_the_guide_has_all_names(self):
        guide = (pathlib.Path(__file__).parent
                 / "../../../docs/reference/celery.md").read_text()
        section = guide.partition("## What has no effect")[2].partition("##")[0]
        for name in (*" ".join(_unheeded.TABLE.values()).split(),
                     *_unheeded.HEEDED, *_unheeded.READ_EARLY):
            self.assertIn("`%s`" % name, section)


class Package(unittest.TestCase):
    def test_names_stay_apart(self):
        names = ["a b", "a_b", "a@b", "", "x" * 200, "x" * 201]
        made = set(map(_names.group_of, names))
        self.assertEqual(len(made), len(names))
        for name in made:
            self.assertRegex(name, "^[A-Za-z0-9_.-]{1,128}$")

    def test_a_queue_that_is_named_twice_has_two_shares(self):
        self.assertEqual(shares_of(app_with(), ["a", "b", "a"]),
                         ["a", "b", "beat.shop", "a"])

    def test_stint_does_not_load_it(self):
        subprocess.run([sys.executable, "-c", "import stint, sys; assert not "
                        "{'celery', 'stint.celery'} & sys.modules.keys()"],
                       check=True)
