# SPDX-License-Identifier: MIT
"""Rows of SQLAlchemy and SQLModel as arguments and as the values of steps."""
from __future__ import annotations

import copy
from typing import Any

import numpy
import sqlalchemy
import sqlmodel
from sqlalchemy import orm

import stint
from related_rows import Hero, PlainTeam, Team, Visit
from stint import task
from values_case import NOW, Case, echo_of, got


class Invoice(sqlmodel.SQLModel, table=True):
    id: int | None = sqlmodel.Field(default=None, primary_key=True)
    total: int


class Rows(Case):
    def test_a_step_keeps_the_rows_of_sqlmodel_and_the_numbers_of_numpy(self):
        engine = sqlmodel.create_engine("sqlite://")
        self.addCleanup(engine.dispose)
        Invoice.metadata.create_all(engine)

        def write(row):
            with sqlmodel.Session(engine, expire_on_commit=False) as session:
                row = session.merge(row)
                row.total += 1
                session.commit()
                return row

        def read():
            with engine.connect() as connection:
                rows = connection.execute(sqlmodel.select(Invoice)).all()
                return rows[0], rows[0]._mapping

        @task
        def counts():
            run = stint.current_run()
            row = run.step("create", write, Invoice(total=0))
            numbers = run.step("sum", lambda: [numpy.arange(3).sum(),
                                               numpy.float32(1) > 0])
            plain, mapping = run.step("read", read)
            run.sleep("s", 1)
            return [run.step("update", write, row).model_dump(), numbers,
                    plain.total, plain, mapping]

        self.assertEqual(counts.delay().get(),
                         [{"id": 1, "total": 2}, [3, True], 1, [1, 1],
                          {"id": 1, "total": 1}])

    def teams(self):
        """Returns what makes a session on a team with two heroes."""
        engine = sqlmodel.create_engine("sqlite://")
        self.addCleanup(engine.dispose)
        Team.metadata.create_all(engine)
        with sqlmodel.Session(engine) as session:
            session.add(Team(heroes=[Hero(), Hero()]))
            session.commit()
        return orm.sessionmaker(engine)

    def replayed(self, fn):
        """Returns the value of a step in its first run and in a replay."""
        seen = []

        @task(name="replayed%d" % len(stint._functions.registry.handlers))
        def replays():
            seen.append(stint.current_run().step("a", fn))
            stint.current_run().sleep("s", 1)

        replays.delay().get()
        self.assertEqual(len(seen), 2)
        return seen

    def test_a_row_has_the_relations_that_it_has_loaded(self):
        session = self.teams()()
        self.addCleanup(session.close)
        for kind, annotation in (Team, Any), (Team, Team), (PlainTeam, Any):
            def load(kind=kind):
                return session.get(kind, 1)

            load.__annotations__ = {"return": annotation}
            team = load()
            self.assertEqual([hero.team for hero in team.heroes], [team] * 2)
            for row in *self.replayed(load), team:
                self.assertEqual([hero.id for hero in row.heroes], [1, 2])
            self.assertFalse(session.dirty or session.new)
            session.commit()  # That expires all but its key.
            for row in self.replayed(lambda team=team: team):
                self.assertEqual(row.id, 1)

    def test_a_row_of_sqlalchemy_has_its_methods_and_can_be_written(self):
        sessions = self.teams()

        def load():
            with sessions() as session:
                return session.get(PlainTeam, 1)

        for row in self.replayed(load):
            self.assertEqual(row.size(), 2)
        with sessions.begin() as session:
            session.add(row)
            row.name = "new"
        self.assertEqual((load().name, load().size()), ("new", 2))

    def test_a_row_refuses_a_change_that_no_commit_would_write(self):
        session = self.teams()()
        self.addCleanup(session.close)
        for kind in PlainTeam, Team:
            team = session.get(kind, 1)
            self.assertEqual(len(team.heroes), 2)
            for row in self.replayed(lambda team=team: team):
                self.assertRaisesRegex(TypeError, r"its name. Call session.add",
                                       setattr, row, "name", "new")
                self.assertEqual(copy.deepcopy(row).name, "")
        self.assertRaisesRegex(TypeError, "its heroes", row.heroes.pop)
        self.assertRaisesRegex(TypeError, "its heroes", row.heroes.append,
                               Hero())
        self.assertIs(Hero(team=row).team, row)
        session.close()
        team.name = "no stored row"

    def test_rows_in_a_circle_are_refused_as_an_argument(self):
        self.assertRaisesRegex(stint.Refused, "refer to each other",
                               echo_of(Team).delay, Team(heroes=[Hero()]))

    def test_a_table_of_sqlmodel_travels_by_its_annotation(self):
        visits = [Visit(id=1, at=NOW), Visit(id=2)]
        self.assertEqual(echo_of(list[Visit]).delay(visits).get(), visits)
        self.assertEqual(got[0][0].at, NOW)

    def test_a_relation_that_is_not_loaded_does_not_seem_empty(self):
        sessions = self.teams()

        def renames():
            with sessions() as session:
                team = session.get(Team, 1)
            team.name += "x"
            return team

        for row in self.replayed(renames):
            self.assertRaises(orm.exc.DetachedInstanceError,
                              getattr, row, "heroes")
        with sessions.begin() as session:
            session.add(row)
        with sessions() as session:
            self.assertEqual(session.scalars(
                sqlalchemy.select(Team.name)).all(), ["x"])
        self.assertEqual(self.replayed(lambda: Team(id=5))[1].heroes, [])

    def test_an_annotation_makes_a_new_row_that_a_session_inserts(self):
        sessions, archive = self.teams(), self.teams()

        def load() -> Team:
            with sessions() as session:
                return session.get(Team, 1)

        first, replay = self.replayed(load)
        for row in first, replay:
            self.assertRaisesRegex(orm.exc.DetachedInstanceError,
                                   "relation heroes", getattr, row, "heroes")
        with archive() as session:  # Another team has its key there.
            session.add(self.replayed(load)[1])
            self.assertRaises(sqlalchemy.exc.IntegrityError, session.flush)
        with archive.begin() as session:
            session.execute(sqlalchemy.delete(Team))
            session.add(replay)
            session.flush()
            self.assertEqual(session.scalars(
                sqlalchemy.select(Team.id)).all(), [1])
            self.assertEqual(len(replay.heroes), 2)
        first.heroes = [Hero(id=9)]
        self.assertIs(first.heroes[0].team, first)

    def test_a_child_warns_of_a_relation_that_its_row_lacks(self):
        with self.teams()() as session:
            team = session.get(Team, 1)
        child = echo_of(Team)

        @task
        def passes_a_row():
            stint.current_run().call("a", child, team)

        job = passes_a_row.delay()
        job.get()
        self.assertIn("the relation heroes of a row in the arguments",
                      str(self.t.client.task_status(job.id, runs=True)))
