# SPDX-License-Identifier: MIT
"""Workflows for the system tests that need the Python package."""

import stint


@stint.task
def nothing() -> None:
    pass


@stint.task
def calls(child: dict[str, object]) -> None:
    stint.current_run().call("call", child)


@stint.task
def calls_owner() -> None:
    stint.current_run().call("call", {"function": "nothing", "unique": "key"})
