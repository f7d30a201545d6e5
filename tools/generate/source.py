# SPDX-License-Identifier: MIT
"""Reads the files of the schema."""
import dataclasses
import pathlib
from typing import Any, TypeVar

import tomllib

Row = TypeVar('Row')


class SchemaError(Exception):
    """The schema is wrong. The message says where and why."""


@dataclasses.dataclass(frozen=True)
class Source:
    """A checkout of the project. `drafts` has the new text of the files that
    this run has generated so far, since some outputs are made from others.
    In `cache`, a module keeps what many of its outputs need."""
    root: pathlib.Path
    drafts: dict[str, str] = dataclasses.field(default_factory=dict)
    cache: dict[str, Any] = dataclasses.field(default_factory=dict)

    def text(self, path: str) -> str:
        if path in self.drafts:
            return self.drafts[path]
        return (self.root / path).read_text(encoding='utf-8')

    def toml(self, name: str) -> dict[str, Any]:
        """Returns the content of schema/NAME.toml."""
        try:
            return tomllib.loads(self.text(f'schema/{name}.toml'))
        except tomllib.TOMLDecodeError as error:
            raise SchemaError(f'schema/{name}.toml: {error}') from None

    def rows(self, name: str, row: type[Row]) -> list[Row]:
        """Makes a dataclass of each table of schema/NAME.toml, in order.

        The name of the table becomes the member `name`. A key that the
        dataclass does not have is an error, and so is a missing one."""
        rows = []
        for key, table in self.toml(name).items():
            try:
                rows.append(row(**{'name': key, **table}))
            except TypeError as error:
                raise SchemaError(
                    f'schema/{name}.toml: [{key}]: {error}') from None
        return rows
