# SPDX-License-Identifier: MIT
"""Workflows for the system tests that need the Python package."""

import os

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


@stint.task
def echo(word: str) -> str:
    return word


def decline() -> None:
    raise ValueError("no\n  card")


@stint.task
def saga() -> None:
    for name in "try", "pay":
        try:
            stint.current_run().step(name, decline)
        except stint.StepFailed:
            stint.current_run().step("undo", nothing)


@stint.task
def spreads(children: list[dict[str, object]], last: str) -> list[object]:
    """Maps each kind of child over eight words, and then waits for a signal."""
    run = stint.current_run()
    words = ["".join(run.map("map", child, "abcdefgh")) for child in children]
    return [*words, run.wait_for("go"), last]


@stint.task
def does(id: str, what: str) -> None:
    """Fails while there is a file broken-WHAT."""
    if os.path.exists("broken-" + what):
        raise ValueError(what + " is broken")
    with open("did", "a") as did:
        print(id, what, file=did)


@stint.task
def trip(id: str, then: str, *below: str) -> None:
    """Calls a flight, or a further trip for each word of `below`. After a
    failure, it does what `then` says."""
    run = stint.current_run()
    run.step("begin", nothing)
    try:
        if below:
            run.call("book", trip, id, *below)
        else:
            run.call("book", does.options(detached=then == "detach"),
                     id, "flight")
    except stint.ChildFailed:
        if then == "return":
            return
        if then != "raise":
            run.call("undo", does, id, then)
        raise


@stint.task(group="post")
def charges(id: str, depth: int) -> None:
    """Always fails, below so many further workflows."""
    run = stint.current_run()
    if depth and id == "compensated":
        run.undo("hold", nothing)
        run.step("hold", nothing)
    if depth:
        child = charges.options(detached=id == "detached")
        run.call("call", child, id, depth - 1)
    does(id, "charge")
    raise ValueError("declined")


@stint.task(group="post")
def sends(n: int) -> None:
    does(str(n), "mail")


@stint.task
def mails(n: int) -> None:
    stint.current_run().map("mails", sends, range(n))


class Sms:
    def __init__(self) -> None:
        self.token = "t0k3n"

    def send(self) -> object:
        return self


@stint.task
def texts() -> bool:
    run = stint.current_run()
    sent = run.step("send", lambda: {"by": [Sms().send()], "n": 1})
    run.step("plain", lambda: {"$stint": ["fields", "a", "b"]})
    return sent["by"][0].token == Sms().token
