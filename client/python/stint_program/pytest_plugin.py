# SPDX-License-Identifier: MIT
"""The fixture stint_testing and the setting stint_replay. pytest loads this
module in every run, so only the fixture imports `stint`."""
import importlib
from collections.abc import Iterator
from typing import Any


def pytest_addoption(parser: Any) -> None:
    parser.addini("stint_replay", type="bool", default=False,
                  help="stint_testing replays a workflow after each step")


def _fixture(pytestconfig: Any) -> Iterator[Any]:
    """An empty queue in memory for all clients: stint.testing()."""
    from stint import testing

    with testing(replay=pytestconfig.getini("stint_replay")) as t:
        yield t


stint_testing = importlib.import_module("pytest").fixture(
    _fixture, name="stint_testing")
