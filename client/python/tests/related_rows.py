# SPDX-License-Identifier: MIT
"""Rows with relations for test_rows.py, whose annotations are texts."""
from datetime import datetime

import sqlmodel
from sqlalchemy import orm


class Team(sqlmodel.SQLModel, table=True):
    id: int | None = sqlmodel.Field(default=None, primary_key=True)
    name: str = ""
    heroes: list[Hero] = sqlmodel.Relationship(back_populates="team")


class Hero(sqlmodel.SQLModel, table=True):
    id: int | None = sqlmodel.Field(default=None, primary_key=True)
    team_id: int = sqlmodel.Field(None, foreign_key="team.id")
    team: Team = sqlmodel.Relationship(back_populates="heroes")


class Visit(sqlmodel.SQLModel, table=True):
    id: int = sqlmodel.Field(primary_key=True)
    at: datetime | None = None


class PlainTeam:
    """A row of SQLAlchemy that is no model."""

    def size(self):
        return len(self.heroes)


class PlainHero:
    pass


orm.registry().map_imperatively(PlainHero, Hero.__table__)
orm.registry().map_imperatively(PlainTeam, Team.__table__, properties={
    "heroes": orm.relationship(PlainHero, backref="team", lazy="selectin",
                               viewonly=True)})
