# SPDX-License-Identifier: MIT
"""The application of system/test_upgrade_sessions. Each run notes its task and
the release of its worker."""
import functools
import os

import stint

chats = functools.cache(lambda: stint.session("chat", ttl="30d"))
if os.environ["ERA"] == "new":  # The previous release refuses the declaration.
    chats()


def note(word: str) -> None:
    with open("noted", "a") as noted:
        print(word, os.environ["ERA"], file=noted)


@stint.task
def child() -> None:
    note("child")


@stint.task
def add(word: str, calls: bool = False) -> None:
    note(word)
    history = chats().load([])
    if calls:
        stint.current_run().call("child", child.options(limits=["gate"]))
    chats().store([*history, word])


@stint.task
def put(word: str) -> None:
    note(word)
    chats().store([word])
