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


def _is_race(branches):
    return len("".join(branches)) % 3 == 0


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
    tasks = [asyncio.ensure_future(branch(*one)) for one in enumerate(branches)]
    if _is_race(branches):
        _, lost = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for one in lost:
            one.cancel()
        await branch("after", "s" + branches[0])
    else:
        await asyncio.gather(*tasks)
    await run.sleep("end", 0.01)


def drawn(n, seed=1):
    dice = random.Random(seed)
    return [["".join(dice.choices(list(KINDS), k=dice.randint(1, 3)))
             for _ in range(dice.randint(2, 4))] for _ in range(n)]


def check(case, file, branches):
    """The last run has got all. The others end early, as for a retry, but agree
    with it until then."""
    runs = Path(file).read_text().split("\n")
    for earlier in runs:
        case.assertEqual(runs[-1][:len(earlier)], earlier, branches)
    if _is_race(branches):
        case.assertIn("after%s%d" % (branches[0][-1], len(branches[0])),
                      runs[-1])
    else:
        case.assertEqual(len(runs[-1].split()), len("".join(branches)))
