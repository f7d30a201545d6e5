# SPDX-License-Identifier: MIT
"""The outbox, with each driver on its databases. tests/system/databases.sh
starts these. Most tests do the passes of the relay themselves."""
import asyncio
import contextlib
import datetime
import json
import logging
import os
import re
import sqlite3
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.request
from functools import partial
from unittest import mock

import asyncpg
import django
import psycopg
import psycopg2
import psycopg_pool
import pymysql
import sqlalchemy
import stint
from alembic.autogenerate import (compare_metadata, produce_migrations,
                                  render_python_code)
from alembic.migration import MigrationContext
from alembic.operations import Operations
from asgiref.sync import async_to_sync
from django.conf import settings
from django.core.management import call_command
from django.db import connections, transaction
from outbox_tasks import ship
from redis_server import PROGRAM, reserve_port, until
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from stint._outbox import connection, notices, relay
from stint._outbox.outbox import duties_start, outboxes, relayed_check
from stint._runs import hooks
from test_client import WithServer
from worker_case import HERE, WithWorker

FOLDER = tempfile.TemporaryDirectory()
SQLITE = os.path.join(FOLDER.name, "db")
MYSQL = os.environ["MYSQL_UNIX_PORT"]
CONNECT = {
    "postgresql": psycopg.connect,
    "mysql": lambda: pymysql.connect(unix_socket=MYSQL, database="test"),
    "sqlite": lambda: sqlite3.connect(SQLITE)}

pymysql.install_as_MySQLdb()
settings.configure(INSTALLED_APPS=["stint.django_outbox"], DATABASES={
    "default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"},
    "mysql": {"ENGINE": "django.db.backends.mysql", "HOST": MYSQL,
              "NAME": "test"},
    "sqlite": {"ENGINE": "django.db.backends.sqlite3", "NAME": SQLITE,
               "OPTIONS": {"transaction_mode": "IMMEDIATE"}},
    "deferred": {"ENGINE": "django.db.backends.sqlite3", "NAME": SQLITE},
    "manual": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres",
               "AUTOCOMMIT": False}})
django.setup()
logging.getLogger("stint").addHandler(logging.NullHandler())


class Table:
    database = "postgresql"

    def setUp(self):
        super().setUp()
        stint.set_default_client(self.client)
        self.addCleanup(stint.set_default_client, None)
        self.addCleanup(outboxes.clear)
        self.connect = CONNECT[self.database]
        self.sql("drop table if exists stint_outbox")
        self.sql(subprocess.check_output(
            [PROGRAM, "outbox", "schema", self.database], text=True))
        self.outbox = stint.outbox(self.connect)
        self.db = self.connect()
        self.addCleanup(self.db.close)

    def sql(self, text):
        with contextlib.closing(self.connect()) as db:
            (cursor := db.cursor()).execute(text)
            rows = list(cursor.fetchall()) if cursor.description else []
            db.commit()
        return rows

    def insert(self, *tasks):
        self.sql("insert into stint_outbox (task) values " + ", ".join(
            "('%s')" % (one if isinstance(one, str) else
                        json.dumps({"function": "ship", **one}))
            for one in tasks))

    def commit(self, call, *args, **vars):
        job = call.delay_in(self.db, *args, **vars)
        self.db.commit()
        return job

    def relay(self, seconds_later=0):
        if ms := seconds_later * 1000:
            self.sql(f"update stint_outbox set sent_ms = sent_ms - {ms}, "
                     f"created_ms = created_ms - {ms}")
        self.outbox._relay(None)

    def use(self, connect, **options):
        outboxes.clear()
        self.outbox = stint.outbox(connect, **options)

    def duties(self):
        """Does on threads what the process of a worker does."""
        for duty in (started := duties_start(None)):
            self.addCleanup(duty.leave)
        return started

    def doctor(self):
        return subprocess.run([PROGRAM, "doctor", "--url", self.server.url],
                              text=True, capture_output=True).stdout

    def django(self):
        db = connections[{"postgresql": "default"}.get(self.database,
                                                       self.database)]
        self.addCleanup(db.close)
        return db

    def engine(self):
        driver = {"postgresql": "postgresql+psycopg", "mysql": "mysql+pymysql"}
        engine = sqlalchemy.create_engine(
            driver.get(self.database, "sqlite") + "://", creator=self.connect,
            poolclass=sqlalchemy.QueuePool)
        self.addCleanup(engine.dispose)
        return engine

    def queued(self):
        """Returns the first argument of each task, in the queue's order."""
        ids = self.server.redis.zrange("{stint:main}:queued:5", 0, -1)
        return [self.client.task_status(id.decode(), group="main")["args"][0]
                for id in ids]

    def errors(self):
        return [row[0] for row in self.sql(
            "select error from stint_outbox order by id")]


class OnEachDatabase(Table):
    def test_only_a_commit_queues(self):
        ship.delay_in(self.db, "rolled back")
        self.db.rollback()
        job = ship.delay_in(self.db, "ü🙂 %s ?", n=1.0)
        self.relay()
        self.assertEqual(self.queued(), [])
        self.db.commit()
        self.relay()
        self.assertEqual(self.queued(), ["ü🙂 %s ?"])
        self.assertEqual(repr(job.status()["vars"]), "{'n': 1.0}")

    def test_a_row_is_sent_again_and_then_deleted(self):
        self.insert({"args": [1]}, {"args": [1]})
        self.relay()
        self.server.redis.flushall()
        with mock.patch.object(relay, "AGAIN_MS", 600000):
            self.relay(5)
        self.assertEqual(self.queued(), [])
        self.relay(10)
        self.assertEqual((self.queued(), self.errors()), ([1, 1], [None] * 2))
        self.relay(10)
        self.assertEqual((self.queued(), self.errors()), ([1, 1], []))

    def test_a_relative_time_counts_from_the_insert(self):
        job = self.commit(ship.options(start_time=datetime.timedelta(hours=3),
                                       stop_time="+4h"))
        self.relay(3600)
        task = job.status()
        queued, start, stop = (
            datetime.datetime.fromisoformat(task[name][:-1]).timestamp()
            for name in ("queued_time", "start_time", "stop_time"))
        self.assertEqual((round((start - queued) / 3600), round(stop - start)),
                         (2, 3600))

    def test_a_refused_row_keeps_its_error_and_blocks_no_other(self):
        self.client.queue_task("other", id="taken")
        self.insert({"args": [1]}, "{", "[]", {"timeout": -1}, {"id": "taken"},
                    {"function": []}, {"args": [2]})
        self.relay()
        self.relay(10)
        self.assertEqual(self.queued(), [1, 2])
        self.assertEqual([text.partition(":")[0] for text in self.errors()],
                         ["task", "task", "timeout", "id", "function"])
        self.sql("""update stint_outbox set error = null,
            task = '{"function": "ship", "args": [3]}' where task = '[]'""")
        self.relay()
        self.assertEqual(self.queued(), [1, 2, 3])

    def test_django(self):
        db = self.django()
        self.sql("drop table stint_outbox")
        call_command("migrate", database=db.alias, verbosity=0)
        self.use(db)
        with mock.patch.object(self.outbox, "wake") as wake, \
                transaction.atomic(db.alias):
            ship.delay_in(db, "kept")
            with contextlib.suppress(KeyError), transaction.atomic(db.alias):
                ship.delay_in(db, "lost with its savepoint")
                raise KeyError
            wake.assert_not_called()
        wake.assert_called_once()
        self.relay()
        self.assertEqual(self.queued(), ["kept"])
        call_command("makemigrations", "django_outbox", check=True, verbosity=0)
        call_command("flush", database=db.alias, interactive=False)
        self.assertEqual(self.errors(), [])
        call_command("migrate", "django_outbox", "zero", database=db.alias,
                     verbosity=0)
        self.assertNotIn("stint_outbox", db.introspection.table_names())

    def test_the_migration_of_django_keeps_a_table_that_exists(self):
        db = self.django()
        self.insert({"args": [1]})
        call_command("migrate", database=db.alias, verbosity=0)
        self.relay()
        call_command("migrate", "django_outbox", "zero", database=db.alias,
                     verbosity=0)
        self.assertEqual(self.queued(), [1])

    def test_the_model_of_django_without_migrations(self):
        self.sql("drop table stint_outbox")
        with self.django().schema_editor() as editor:
            editor.create_model(django.apps.apps.get_model("django_outbox.Row"))
        self.insert({"args": [1]})
        self.commit(ship, 2)
        self.relay()
        self.assertEqual(self.queued(), [1, 2])

    def test_the_table_of_sqlalchemy(self):
        # For MySQL, Alembic cannot compare a default that is an expression.
        options = {"compare_server_default": self.database != "mysql",
                   "include_name": lambda name, kind, _: kind != "table"
                   or name == "stint_outbox"}

        def assert_unchanged():
            with engine.connect() as db:
                self.assertEqual(compare_metadata(MigrationContext.configure(
                    db, opts=options), metadata), [])

        engine, metadata = self.engine(), sqlalchemy.MetaData(schema="shop")
        stint.outbox_table(metadata, self.database)
        assert_unchanged()
        metadata.drop_all(engine)
        metadata.create_all(engine)
        assert_unchanged()
        self.insert({"args": [1]})
        self.commit(ship, 2)
        self.relay()
        self.assertEqual(self.queued(), [1, 2])
        # The migration that Alembic writes makes the same table.
        metadata.drop_all(engine)
        with engine.begin() as db:
            context = MigrationContext.configure(db)
            code = render_python_code(produce_migrations(
                context, metadata).upgrade_ops, migration_context=context)
            exec("if True:\n" + code, {
                "op": Operations(context), "sa": sqlalchemy,
                "mysql": sqlalchemy.dialects.mysql})
        self.insert({"args": [3]})
        self.relay()
        self.assertEqual(self.queued(), [1, 2, 3])

    def test_sqlalchemy(self):
        self.use(engine := self.engine())
        session = orm.scoped_session(orm.sessionmaker(engine))
        with mock.patch.object(self.outbox, "wake") as wake, session.begin():
            ship.delay_in(session, "a:b")
            with session.begin_nested():
                ship.delay_in(session(), "nested")
            wake.assert_not_called()
        wake.assert_called_once()
        with engine.connect() as db:
            ship.delay_in(db, "rolled back")
        with engine.begin() as db:
            ship.delay_in(db, "core")
        self.relay()
        self.assertEqual(self.queued(), ["a:b", "nested", "core"])


class WithOpenTransactions(OnEachDatabase):
    def test_a_late_commit_is_sent_and_holds_up_nothing(self):
        ship.delay_in(self.db, "late")
        self.insert(*({"args": [i]} for i in range(20)))
        with mock.patch.object(relay, "PAGE", 19):
            self.relay()
        with mock.patch.object(relay, "AGAIN_MS", 0):
            self.relay()
        self.db.commit()
        self.relay()
        self.assertEqual(self.queued(), [*range(20), "late"])
        self.assertEqual(self.errors(), [None])

    def test_a_late_commit_is_not_overtaken_by_its_successor(self):
        ship.delay_in(self.db, "late")
        self.insert({"args": [1]}, {"args": [2]})
        send = relay.Relay._send

        def commit_behind_the_pass(*args):
            if not self.queued():
                self.db.commit()
                self.insert({"args": ["successor"]})
            return send(*args)

        with mock.patch.object(relay, "PAGE", 1), \
                mock.patch.object(relay.Relay, "_send", commit_behind_the_pass):
            self.relay()
        self.relay()
        self.assertEqual(self.queued(), [1, 2, "late", "successor"])


class PostgreSQL(WithOpenTransactions, WithServer):
    def test_psycopg2_and_a_pool(self):
        with contextlib.closing(psycopg2.connect("")) as db, db:
            ship.delay_in(db, 1)
        with psycopg_pool.ConnectionPool(min_size=1, kwargs={
                "row_factory": psycopg.rows.dict_row}) as pool:
            stint.outbox(pool.connection)._relay(None)
        self.assertEqual(self.queued(), [1])

    def test_asyncio(self):
        async def check(n, connect, begin):
            async with begin() as db:
                with self.assertRaisesRegex(TypeError, "await ship.adelay_in"):
                    ship.delay_in(db, "never")
                await ship.adelay_in(db, n)
            with contextlib.suppress(KeyError):
                async with begin() as db:
                    await ship.adelay_in(db, "rolled back")
                    raise KeyError
            loop = asyncio.get_running_loop()

            async def awaited(what):
                return await what

            self.use(connect)
            self.insert({"args": [-n]})
            duty, = duties_start(lambda what: asyncio.run_coroutine_threadsafe(
                awaited(what), loop).result())
            await asyncio.to_thread(until, lambda: not self.sql(
                "select 1 from stint_outbox where sent_ms is null"))
            await asyncio.to_thread(duty.leave)
            await asyncio.to_thread(until, lambda: not duty._threads)
            self.assertEqual(self.queued()[2 * n:], [n, -n])

        async def main():
            engine = create_async_engine("postgresql+asyncpg://")
            pool = await asyncpg.create_pool(min_size=1)

            @contextlib.asynccontextmanager
            async def of_asyncpg():
                async with pool.acquire() as db, db.transaction():
                    yield db

            @contextlib.asynccontextmanager
            async def of_session():
                async with AsyncSession(engine) as db, db.begin():
                    yield db

            @contextlib.asynccontextmanager
            async def of_psycopg():
                async with await psycopg.AsyncConnection.connect() as db:
                    yield db

            await check(0, pool.acquire, of_asyncpg)
            await check(1, asyncpg.connect, of_asyncpg)
            await check(2, engine, engine.begin)
            await check(3, lambda: AsyncSession(engine), of_session)
            await check(4, psycopg.AsyncConnection.connect, of_psycopg)
            await pool.close()
            await engine.dispose()

        asyncio.run(main())

    def test_a_page_does_not_read_the_rest_of_a_new_table(self):
        self.sql("insert into stint_outbox (task) "
                 "select '{}' from generate_series(1, 20000)")
        page = relay.STATEMENTS["postgresql"]["list"]
        for name, value in dict(after=0, last=20000, page=500, again=1).items():
            page = page.replace("{%s}" % name, str(value))
        self.assertNotIn("Sort", str(self.sql("explain " + page)))

    def test_django_without_autocommit(self):
        self.use(db := connections["manual"])
        self.addCleanup(db.close)
        ship.delay_in(db, "rolled back")
        db.rollback()
        ship.delay_in(db, 1)
        db.commit()
        self.relay()
        self.relay(10)
        self.assertEqual((self.queued(), self.errors()), ([1], []))

    def test_an_async_view_of_django(self):
        self.use(db := self.django())
        async_to_sync(ship.adelay_in)(db, 1)
        self.relay()
        self.assertEqual(self.queued(), [1])

    def test_testing_relays_only_the_used_database_of_django(self):
        self.use(db := self.django())
        stint.outbox(other := connections["sqlite"])
        with stint.testing() as t, mock.patch.object(
                other, "cursor", side_effect=AssertionError):
            ship.delay_in(db, 1)
            self.assertEqual(t.run(), 1)

    def test_testing_with_a_session_in_an_outer_transaction(self):
        self.use(engine := self.engine())
        with stint.testing() as t, engine.connect() as db:
            outer = db.begin()
            db.exec_driver_sql("insert into stint_outbox (task, error) "
                               "values ('{}', 'of the test')")
            with orm.Session(db, join_transaction_mode="create_savepoint") as s:
                ship.delay_in(s, "rolled back")
                s.rollback()
                ship.delay_in(s, 1)
                s.commit()
            self.assertEqual(t.run(), 1)
            outer.rollback()
            self.assertEqual(t.run(), 0)
        self.assertEqual(self.errors(), [])

    def test_testing_with_an_engine_of_the_test(self):
        self.use(sqlalchemy.create_engine("postgresql+psycopg:///production"))
        for url in ("sqlite://", "sqlite:///%s-test" % SQLITE):
            engine = sqlalchemy.create_engine(url)
            self.addCleanup(engine.dispose)
            stint.outbox_table(sqlalchemy.MetaData(), "sqlite").create(engine)
            with stint.testing() as t:
                with orm.Session(engine) as session, session.begin():
                    ship.delay_in(session, 1)
                with engine.begin() as db:
                    ship.delay_in(db, 2)
                self.assertEqual(t.run(), 2)

    def test_django_keeps_its_connection(self):
        self.use(self.django(), period=0.01)
        with mock.patch.object(psycopg, "connect",
                               wraps=psycopg.connect) as made:
            self.duties()
            for n in (1, 2, 3):
                self.commit(ship, n)
                until(lambda: len(self.queued()) == n)  # noqa: B023
            self.assertEqual(made.call_count, 1)

    def test_a_connection_that_has_failed_is_thrown_away(self):
        self.use(engine := self.engine())
        with engine.begin() as db:  # as on a standby
            db.exec_driver_sql("set default_transaction_read_only = on")
        self.insert({"args": [1]})
        self.duties()
        until(lambda: self.sql("select sent_ms from stint_outbox")[0][0])
        self.assertEqual(self.queued(), [1])

    def test_doctor_shows_the_error_of_the_database(self):
        self.sql("alter table stint_outbox rename sent_ms to other")
        self.insert({"args": [1]})
        self.duties()
        until(lambda: 'column "sent_ms" does not exist' in self.doctor())
        self.sql("alter table stint_outbox rename other to sent_ms")
        until(lambda: self.queued() and "outbox" not in self.doctor())


class MariaDB(WithOpenTransactions, WithServer):
    database = "mysql"

    def test_read_uncommitted_is_refused(self):
        self.use(partial(
            pymysql.connect, unix_socket=MYSQL, database="test", init_command=
            "set session transaction isolation level read uncommitted"))
        ship.delay_in(self.db, "not committed")
        self.assertRaisesRegex(stint.Error, "READ UNCOMMITTED", self.relay)
        self.assertEqual(self.queued(), [])


class SQLite(OnEachDatabase, WithServer):
    database = "sqlite"


class Rules(Table, WithServer):
    database = "sqlite"

    def unmark(self):
        """As if the relay had died between its call of Redis and its UPDATE."""
        self.sql("update stint_outbox set sent_ms = null")

    def test_delay_in_needs_no_redis(self):
        with mock.patch("stint._client.job.default_client") as made, \
                mock.patch.object(stint.Client, "_queue") as queue:
            self.commit(ship.options(unique=True), 1)
        self.assertEqual((made.called, queue.called), (False, False))
        self.assertEqual(self.server.redis.dbsize(), 0)
        self.assertRaises(stint.Refused, ship.delay_in, self.db, {1})
        self.assertRaises(TypeError, ship.delay_in, 7)
        self.assertRaises(TypeError, stint.outbox, self.db)

    def test_the_package_imports_no_driver(self):
        subprocess.run([
            sys.executable, "-c", "import stint, sys; assert not {'django', "
            "'sqlalchemy', 'psycopg', 'asyncpg', 'pymysql', 'sqlite3'} & "
            "{*sys.modules}"], check=True)

    def test_the_rows_of_both_packages(self):
        path = HERE.parents[2] / "tests/vectors/outbox.json"
        for vector in json.loads(path.read_text()):
            with self.subTest(vector["options"]):
                self.commit(ship.options(**vector["options"]), *vector["args"])
                (text,), = self.sql("delete from stint_outbox returning task")
                self.assertEqual(json.loads(text), vector["row"])

    def test_the_options_of_the_row_win_over_those_of_the_function(self):
        self.insert({"id": "a"}, {"id": "b", "retry_failed": 1, "group": "g"},
                    {"id": "c", "function": "unknown"})
        self.commit(ship.options(id="d", retry_failed=0))
        self.commit(ship.options(id="e", retry_failed=None))
        self.insert({"id": "f", "retry_failed": None, "priority": None})
        self.relay()
        self.assertEqual(
            [(task["retry_failed"], task["priority"], task["group_name"])
             for task in map(self.client.task_status, "abcdef")],
            [(3, 5, "main"), (1, 5, "g"), (0, 0, "main"), (0, 5, "main"),
             (3, 5, "main"), (3, 5, "main")])

    def test_the_task_of_a_schedule_runs_once(self):
        sweep = stint.task(name="sweep", period=5, repeats=0)(lambda: None)
        self.commit(sweep)
        self.insert({"function": "sweep"})
        self.relay()
        self.assertEqual([t["repeats"] for t in self.client.list()], [1, 1])

    def test_hooks_run_in_delay_in(self):
        with hooks.queueings.suspended():
            tenant = "a"
            stint.on_queue(lambda task: {"tenant": tenant, "n": 1})
            job = self.commit(ship.options(context={"n": 2}))
            tenant = "of the relay"
            self.insert({"id": "plain"})
            self.relay()
        self.assertEqual(job.status()["context"], {"tenant": "a", "n": 2})
        self.assertEqual(self.client.task_status("plain")["context"], {})

    def keys(self, *ids):
        path = os.path.join(self.server.dir.name, "keys" + "".join(ids))
        with open(path, "w") as file:
            file.write("unique %s\n" % ("a" * 64))
            file.writelines("%s %s\n" % (id, id * 64) for id in ids)
        return mock.patch.dict(os.environ, STINT_KEY_FILE=path)

    def test_a_row_is_encrypted_and_waits_for_its_key(self):
        def check():
            return subprocess.run([PROGRAM, "key", "check", "--url",
                                   self.server.url], text=True,
                                  capture_output=True)

        with self.keys("1"):
            job = self.commit(ship.options(context={"a": "secret"}), "secret")
            self.commit(ship, "refused by 0.3.0")
        self.sql("update stint_outbox set error = 'sealed: unknown option' "
                 "where id = 2")
        self.insert({"args": ["plain"]})
        self.assertNotIn("secret", str(self.sql("select * from stint_outbox")))
        with self.keys("2"):
            duty, = self.duties()
            until(lambda: "encrypted with key 1, which" in self.doctor())
            duty.leave()
            self.assertEqual(self.queued(), ["plain"])
            self.assertIn("outbox of main: encrypted with key 1",
                          check().stdout)
        with self.keys("2", "1"):
            self.duties()
            until(lambda: check().returncode == 0)
            self.assertEqual(self.queued(),
                             ["plain", "secret", "refused by 0.3.0"])
        self.assertEqual(self.errors(), [None] * 3)
        self.assertNotIn(b"secret",
                         self.server.redis.hget("{stint:main}:task", job.id))

    def test_a_relay_that_lacks_a_key_gives_up_its_lease(self):
        with self.keys("1"):
            self.commit(ship, 1)
        with self.keys("2"):
            self.duties()[0].begin()
            until(lambda: "encrypted with key 1, which" in self.doctor())
            other, = self.duties()
            other.leave()
            other._has_left = False
            until(lambda: other._tell("hold") == "YOURS")

    def test_a_pass_reads_each_row_once_and_few_bytes_at_a_time(self):
        self.insert(*[{"args": ["x" * 1000]}] * 9,
                    *[{"depends_on": ["no"]}] * 9)
        read = []

        def adapter(sql, params):
            with self.db:
                rows = self.db.execute(sql, params).fetchall()
            if "token, task" in sql:
                read.append([row[0] for row in rows])
            return rows

        self.use(lambda: adapter)
        with mock.patch.multiple(relay, PAGE=6, PAGE_BYTES=4500,
                                 AGAIN_MS=600000):
            self.relay()
        self.assertEqual(read, [[1, 2, 3, 4], [5, 6], [*range(7, 13)],
                                [*range(13, 19)]])

    def test_a_database_that_is_not_relayed_is_refused(self):
        self.assertRaisesRegex(ValueError, "transaction_mode", stint.outbox,
                               connections["deferred"])
        self.use(connections["default"])
        self.assertRaisesRegex(ValueError, "no worker relays the database",
                               ship.delay_in, self.django())
        stint.outbox(self.django())
        ship.delay_in(self.django())
        self.assertEqual(self.errors(), [None])

    def test_a_database_may_have_a_second_address(self):
        direct, pooled, other = (
            sqlalchemy.create_engine("postgresql+psycopg://127.0.0.1:" + rest)
            for rest in ("5432/shop", "6432/shop", "5432/other"))
        self.use(direct)
        relayed_check(pooled)
        self.assertRaisesRegex(ValueError, "relays the database other",
                               relayed_check, other)

    def test_a_session_needs_a_single_database(self):
        ours = sqlalchemy.create_engine("sqlite:///" + SQLITE)
        other = sqlalchemy.create_engine("sqlite:///" + SQLITE + "2")
        self.addCleanup(ours.dispose)
        orders = sqlalchemy.Table("orders", sqlalchemy.MetaData())
        self.use(ours)

        class Routing(orm.Session):
            def get_bind(self, mapper=None, clause=None, bind=None, **_):
                return bind or (ours if clause.is_dml else other)

        self.assertRaisesRegex(ValueError, "no single database", ship.delay_in,
                               orm.Session(ours, binds={orders: other}))
        self.assertRaisesRegex(ValueError, "no worker relays", ship.delay_in,
                               orm.Session(other))
        for session in (Routing(), orm.Session(binds={orders: ours})):
            with session, session.begin():
                ship.delay_in(session)
        self.assertEqual(self.errors(), [None] * 2)

    def test_each_database_has_one_relay(self):
        second = partial(sqlite3.connect, SQLITE + "-second")
        with contextlib.closing(second()) as db, db:
            db.execute(relay.STATEMENTS["sqlite"]["create"])
            ship.delay_in(db, 1)
        self.commit(ship, 1)
        stint.outbox(second)
        first = self.duties()
        until(lambda: self.queued() == [1, 1])
        for duty in (later := self.duties()):
            until(lambda: duty._database != "unknown")  # noqa: B023
            self.assertEqual(duty._tell("hold"), "OTHER")
        for duty in first:
            duty.leave()
        self.assertEqual([duty._tell("hold") for duty in later], ["YOURS"] * 2)

    def test_a_silent_connection_is_given_up(self):
        answers, opened = threading.Event(), []
        self.addCleanup(answers.set)

        def connect():
            opened.append(1)
            return (self.connect() if len(opened) > 1
                    else lambda *_: answers.wait())

        self.use(connect)
        self.commit(ship, 1)
        with mock.patch.object(connection, "STATEMENT_S", 0.5):
            self.duties()
            until(self.queued)

    def test_a_disabled_schedule_becomes_a_pause(self):
        self.client.schedule("stint.outbox", "stint.outbox", period=1)
        self.client.disable_task("stint.outbox")
        self.commit(ship, 1)
        self.duties()
        until(lambda: not self.client.schedules() and
              "its relay is paused" in self.doctor())
        self.assertEqual(self.queued(), [])
        self.server.stint("outbox", "resume")
        until(self.queued)
        self.server.stint("outbox", "pause", "--group", "main")
        self.assertIn("its relay is paused", self.doctor())

    def test_get_follows_an_absorbed_row(self):
        with stint.testing():
            owner = ship.options(unique="key", start_time="+1s").delay(1)
            job = self.commit(ship.options(unique="key"), 2)
            self.assertEqual((job.get()[0], job.id), ([1], owner.id))

    def test_a_repeat_is_told_from_another_task_with_its_id(self):
        self.insert({"id": "a", "args": [1]})
        self.relay()
        self.unmark()
        self.insert({"id": "a", "args": [1]}, {"id": "b", "args": [2]})
        # Redis itself has to tell them apart, as after a reply that was lost.
        with mock.patch.object(relay.Relay, "_unknown", lambda _, rows: rows):
            self.relay()
        self.assertEqual(self.queued(), [1, 2])
        self.assertEqual(self.errors(),
                         [None, "id: is there already in this group", None])

    def test_an_absorbed_row_does_not_run_when_it_is_sent_again(self):
        owner = ship.options(unique="key").delay(1)
        job = self.commit(ship.options(unique="key"), 2)
        self.relay()
        owner.stop()
        self.unmark()
        with mock.patch.object(relay.Relay, "_unknown", lambda _, rows: rows):
            self.relay()
        self.relay(10)
        self.assertEqual((self.queued(), self.errors()), ([], []))
        self.assertRaises(stint.TaskFailed, job.get)
        self.server.stint("fsck")

    def test_a_task_that_outlives_its_receipt_is_no_error(self):
        self.insert({"id": "a", "args": [1]}, {"args": [2]})
        self.relay()
        self.sql("update stint_outbox set sent_ms = null where id = 2")
        self.server.redis.hdel("{stint:main}:settings", "ids")
        self.relay(10)
        self.assertEqual((self.queued(), self.errors()), ([1, 2], []))

    def test_a_lost_row_gets_its_ten_seconds_again(self):
        self.insert({"args": [1]})
        self.relay()
        self.server.redis.flushall()
        queue = relay.Relay._queue
        with mock.patch.object(relay.Relay, "_queue",
                               lambda *args: queue(*args) or sys.exit()):
            self.assertRaises(SystemExit, self.relay, 10)
        self.relay()
        self.assertEqual((self.queued(), self.errors()), ([1], [None]))

    def test_a_group_in_parts(self):
        self.server.stint("group", "main", "--parts", "4")
        jobs = [self.commit(ship.options(unique=True), i) for i in range(8)]
        self.relay()
        self.relay(10)
        self.assertEqual([job.status()["args"][0] for job in jobs], [*range(8)])
        self.assertEqual(self.errors(), [])

    def test_a_row_goes_to_the_part_of_its_customer(self):
        self.server.stint("group", "main", "--parts", "4")
        jobs = [self.commit(ship.options(limits=["api/%d" % i], unique=True), i)
                for i in range(8)]
        self.insert(*[{"limits": ["api/%d" % i]} for i in range(8)])
        self.relay()
        self.relay(10)
        self.assertEqual([job.status()["args"][0] for job in jobs], [*range(8)])
        self.assertEqual(len([*self.client.list()]), 16)
        self.assertEqual(self.errors(), [None] * 8)

    def test_a_full_limit_holds_no_row(self):
        self.client.set_limit("one", running=1, waiting=1)
        self.insert(*[{"limits": ["one"]}] * 6)
        self.relay()
        self.assertEqual(len([*self.client.list()]), 6)
        self.assertRaises(stint.Refused, ship.options(limits=["one"]).delay)

    def test_a_full_redis_only_delays(self):
        self.insert({"args": [1]})
        self.client.queue_task("other")
        self.server.redis.config_set("maxmemory", 1)
        try:
            self.assertRaisesRegex(stint.Error, "Redis is full", self.relay)
        finally:
            self.server.redis.config_set("maxmemory", 0)
        self.relay()
        self.assertEqual((self.queued(), self.errors()), ([1], [None]))

    def test_a_missing_parent_may_still_come(self):
        self.insert({"depends_on": ["lost"]})
        with mock.patch.object(relay, "AGAIN_MS", 600000):
            self.relay()
        self.assertEqual(self.errors(), [None])
        self.relay(20)
        self.assertEqual(self.errors(), ["depends_on: there is no task lost"])

    def test_get_times_out_while_the_row_is_not_sent(self):
        self.assertRaisesRegex(stint.WaitTimeout, "not come from the outbox",
                               self.commit(ship).get, 0.02)

    def test_an_own_adapter(self):
        def adapter(sql, params):
            with self.db:
                return self.db.execute(sql, params).fetchall()

        ship.delay_in(adapter, 1)
        stint.outbox(lambda: adapter)._relay(None)
        self.assertEqual(self.queued(), [1])

    def test_testing(self):
        with stint.testing() as t:
            job = ship.options(start_time="+1d").delay_in(self.db, 1)
            self.assertRaises(stint.WaitTimeout, job.get)
            self.db.commit()
            self.assertEqual((t.advance(86399), t.advance(1)), (0, 1))
            self.commit(ship.options(start_time="+1d"), 1)
            t.skip(86399)
            self.assertEqual((t.run(), t.advance(1)), (0, 1))
            self.assertEqual(self.commit(ship, 2).get(), [[2], {}, {}])
        with stint.testing(eager=True) as t:
            self.insert({"id": "plain"})
            self.outbox.wake()
            self.assertEqual([task["status"] for task in t.client.list()],
                             ["COMPLETED"])
        self.assertEqual(self.errors(), [])


class Workers(Table, WithWorker):
    def start(self, period, *options):
        with mock.patch.dict(os.environ, PERIOD=str(period)):
            worker = self.worker(*options, serves=("--python", "outbox_tasks"))
        until(self.leases)
        return worker

    def leases(self):
        return self.server.redis.hget("{stint:main}:settings", "outbox")

    def get(self, path):
        if not hasattr(self, "port"):
            self.port = reserve_port()
            broker = subprocess.Popen(
                [PROGRAM, "broker", "--url", self.server.url, "--listen",
                 "127.0.0.1:%d" % self.port, "--hide", "args", "--no-login"],
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.addCleanup(broker.wait)
            self.addCleanup(broker.terminate)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with contextlib.suppress(OSError):
            return opener.open("http://127.0.0.1:%d%s" % (self.port, path)
                               ).read().decode()
        return ""

    def test_a_commit_wakes_the_relay(self):
        self.insert({"id": "first", "context": {"tenant": 1}})
        self.start(3600, "--preload")
        until(lambda: self.sql("select sent_ms from stint_outbox")[0][0])
        job = self.commit(ship.options(context={"tenant": 1}), 7)
        self.outbox.wake()
        self.assertEqual(job.get(100), [[7], {}, {"tenant": 1}])
        self.assertEqual(json.loads(until(lambda: self.get(
            "/api/v1/tasks/" + job.id)))["context"], "(hidden)")

    def test_idle_runs_leave_no_trace(self):
        self.server.stint("group", "main", "--events", "1000")
        self.start(0.2)
        self.assertEqual([*self.client.list()], [])
        self.assertEqual(self.server.redis.xlen("{stint:main}:events"), 0)
        self.assertEqual(self.server.redis.hlen("{stint:main}:measures"), 0)
        self.assertNotIn("stint.outbox", (self.folder / "log").read_text())
        for _ in range(10):
            self.assertIn('"recommended":0',
                          until(lambda: self.get("/api/v1/autoscale?min=0")))

    def test_it_needs_no_slot_and_obeys_no_group(self):
        self.client.queue_task("nap", id="nap", context={"tenant": 1})
        self.start(0.2, "--shutdown", "0.1")
        until(lambda: self.client.task_status("nap")["status"] == "RUNNING")
        self.client.pause_group("main")
        self.commit(ship, 1)
        until(self.queued)

    def test_doctor_names_a_database_without_a_relay(self):
        def unrelayed():
            return re.findall(r"database (\S+), which no", self.doctor())

        notices._due.clear()
        for name in "abandoned", "postgres":
            notices.note_row(name)
        until(lambda: len(unrelayed()) == 2)
        self.server.stint("outbox", "forget")
        self.assertEqual(unrelayed(), [])
        notices._due.clear()
        self.commit(ship, 1)
        until(lambda: unrelayed() == ["postgres"])
        self.start(0.2)
        until(lambda: not unrelayed())

    def test_a_worker_drains_and_gives_up_its_lease(self):
        self.assertEqual(self.start(0.2, "--drain").wait(100), 0)
        self.assertEqual(self.leases().split()[2], b"0")
        self.server.stint("outbox", "forget")
        self.assertFalse(self.leases())

    def test_a_worker_that_drains_runs_the_rows(self):
        for options in ((), ("--concurrency", "2", "--processes", "2"),
                        ("--concurrency", "2", "--preload")):
            with self.subTest(options):
                jobs = [self.commit(ship.options(context={"tenant": 1}), i)
                        for i in range(3)]
                worker = self.start(0.2, "--drain", *options)
                self.assertEqual(worker.wait(100), 0)
                self.assertEqual([job.status()["status"] for job in jobs],
                                 ["COMPLETED"] * 3)

    def test_doctor_and_the_metric(self):
        def age():
            for line in self.get("/metrics").splitlines():
                if line.startswith("stint_outbox_oldest_unsent_seconds{"):
                    return float(line.split()[1])
            return float("nan")

        self.insert("[]", "[]")
        self.start(0.2)
        until(lambda: "has rows that Stint has refused: 2" in self.doctor())
        self.server.stint("outbox", "pause")
        for _ in range(3):  # A pass that has begun before the pause ends.
            before = self.leases()
            until(lambda: self.leases() != before)  # noqa: B023
        self.sql("""insert into stint_outbox (task, created_ms)
            select '{"function": "ship"}',
            max(created_ms) - 3600000 from stint_outbox""")
        until(lambda: 3600 <= age() < 4000)
        self.sql("delete from stint_outbox")
        until(lambda: "outbox_refused" not in self.doctor() and age() < 3600)
        self.server.stint("fsck")


if __name__ == "__main__":
    unittest.main()
