# SPDX-License-Identifier: MIT
"""A workflow with drawn branches, each of whose runs notes the order in which
it gets the outcomes. client/node/test/branch_shapes.mjs has the same."""
import asyncio
import contextlib
import random
from pathlib import Path

import stint


def fails(has_to=True):
    if has_to:
        raise OSError("boom")


child = stint.task(name="shape_child")(fails)
KINDS = {
    "s": lambda run, name: run.step(name, int),
    "l": lambda run, name: run.step(name, asyncio.sleep, 0.003),
    "F": lambda run, name: run.step(name, fails),
    "r": lambda run, name: run.step(name, lambda: fails(run.attempt == 1)),
    "z": lambda run, name: run.sleep(name, 0.02),
    "w": lambda run, name: run.wait_for("go", timeout=0.03, step=name),
    "c": lambda run, name: run.call(name, child, False),
    "C": lambda run, name: run.call(name, child, True)}


@stint.task(retry_failed=1, retry_delay=0.02)
async def shape(file, branches):
    run = stint.current_run()

    def note(text):
        with open(file, "a") as notes:
            notes.write(text)

    async def branch(b, kinds):
        for i, kind in enumerate(kinds):
            with contextlib.suppress(stint.StepFailed):
                await KINDS[kind](run, f"{b}{kind}{i}")
            note(f"{b}{kind}{i} ")

    note("\n")
    await asyncio.gather(*(branch(*one) for one in enumerate(branches)))
    await run.sleep("end", 0.01)


def drawn(n, seed=1):
    dice = random.Random(seed)
    return [["".join(dice.choices(list(KINDS), k=dice.randint(1, 3)))
             for _ in range(dice.randint(2, 4))] for _ in range(n)]


def check(case, file, branches):
    """Each run has begun as the one before it, and the last has got all."""
    runs = Path(file).read_text().split("\n")
    for earlier, later in zip(runs, runs[1:]):
        case.assertEqual(later[:len(earlier)], earlier, branches)
    case.assertEqual(len(runs[-1].split()), len("".join(branches)), branches)
