# SPDX-License-Identifier: MIT
"""The fixture stint_testing. pytest finds it when the package is installed."""
import importlib
from collections.abc import Iterator

from ._testing.testing import Testing, testing


def _fixture() -> Iterator[Testing]:
    """An empty queue in memory for all clients: stint.testing()."""
    with testing() as t:
        yield t


stint_testing = importlib.import_module("pytest").fixture(
    _fixture, name="stint_testing")
