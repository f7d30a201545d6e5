# SPDX-License-Identifier: MIT
"""The tasks of the golden streams, and of the leaked slot."""
import os
import threading

import stint

ERA = os.environ["ERA"]
FOR_EVER = 10_000_000_000

stint.limit("llm", running=1)


def say(id: str, word: str) -> None:
    with open("noted", "a") as noted:
        print(id, word, file=noted)
    stint.current_run().emit(f"{word} {ERA}")


@stint.task(result_ttl=FOR_EVER, timeout=600)
def answer(id: str) -> None:
    run = stint.current_run()
    if id == "asleep":
        run.step("first", say, id, "one")
        run.sleep("night", 9 * 365 * 86400)
    else:
        say(id, "one")
    if id == "killed" and ERA == "then":
        threading.Event().wait()
    say(id, "twö")


@stint.task(limits=["llm"], result_ttl=FOR_EVER)
def ask(id: str) -> str:
    with open("noted", "a") as noted:
        print(id, "asked", file=noted)
    return ERA
