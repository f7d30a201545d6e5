# SPDX-License-Identifier: MIT
"""The fixture stint_testing and the setting stint_replay. pytest finds them
when the package is installed."""
import importlib
from collections.abc import Iterator
from typing import Any

from ._testing.testing import Testing, testing


def pytest_addoption(parser: Any) -> None:
    parser.addini("stint_replay", type="bool", default=False,
                  help="stint_testing replays a workflow after each step")


def _fixture(pytestconfig: Any) -> Iterator[Testing]:
    """An empty queue in memory for all clients: stint.testing()."""
    with testing(replay=pytestconfig.getini("stint_replay")) as t:
        yield t


stint_testing = importlib.import_module("pytest").fixture(
    _fixture, name="stint_testing")
