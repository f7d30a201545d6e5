# SPDX-License-Identifier: MIT
"""The workflows of test_warm.py. $WARM is never, always or turns, in which a
process drops its functions at random. The worker named b has older code."""
import asyncio
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import stint
from branch_shapes import KINDS
from stint import current_run
from stint._worker import protocol
from stint._workflows.warm import Warm

MODE = os.environ.get("WARM", "always")
warm = stint.task(keep_warm=0 if MODE == "never" else 600)
protocol.WARM_MAX = int(os.environ.get("WARM_MAX", protocol.WARM_MAX))
if MODE == "turns":
    adopt = Warm.adopt
    Warm.adopt = lambda *given: random.random() < 0.8 and adopt(*given)


def note(path, what):
    with open(path, "a") as file:
        file.write(f"{what}\n")
    return what


@stint.around
def hook(run):
    if run.function in ("rounds", "rounds_def"):
        note(run.args[0], "<hook")
        try:
            yield
        finally:
            note(run.args[0], "hook>")
    else:
        yield


@warm
async def rounds(path, got):
    run = current_run()
    while (value := await run.wait_for("go")) != "end":
        run.emit(value)
        got.append(await run.step("work", note, path, value))
    return got


@warm
def rounds_def(path, got):
    run = current_run()
    while (value := run.wait_for("go")) != "end":
        run.emit(value)
        got.append(run.step("work", note, path, value))
    return got


@stint.task(keep_warm=0.1)
async def brief(path):
    run = current_run()
    try:
        await run.wait_for("go")
    finally:
        note(path, "finally")
        run.emit("last")
        await run.step("clean", note, path, "clean")


@stint.task(keep_warm=0.1)
def brief_def(path):
    run = current_run()
    try:
        run.wait_for("go")
    finally:
        note(path, "finally")
        run.emit("last")
        run.step("clean", note, path, "clean")


@warm
async def timed(path, how, seconds):
    run = current_run()

    async def side():
        try:
            await asyncio.wait_for(asyncio.Event().wait(), seconds)
        except TimeoutError:
            note(path, "handler")

    async def cancel_later(task):
        asyncio.get_running_loop().call_later(seconds, task.cancel)

    try:
        if how == "side":
            async with asyncio.TaskGroup() as group:
                task = group.create_task(side())
                value = await run.wait_for("go")
                task.cancel()
                return value
        if how == "step":
            await run.step("set", cancel_later, asyncio.current_task())
            wait = asyncio.ensure_future(run.wait_for("go"))
            await asyncio.wait([wait])
            return wait.result()
        if how == "branch":
            return await asyncio.ensure_future(
                asyncio.wait_for(run.wait_for("go"), seconds))
        async with asyncio.timeout(seconds):
            if how == "wait":
                wait = asyncio.ensure_future(run.wait_for("go"))
                await asyncio.wait([wait])
                return wait.result()
            if how == "gather":
                return (await asyncio.gather(run.wait_for("go"),
                                             return_exceptions=True))[0]
            return await run.wait_for("go")
    except TimeoutError:
        note(path, "handler")
    finally:
        note(path, "finally")


@warm
async def with_timer(path, how):
    run, loop = current_run(), asyncio.get_running_loop()
    note(path, "start")

    async def within_step(fn, *args):
        fn(*args)

    if how == "wait_for":
        return await asyncio.wait_for(run.wait_for("go"), 600)
    if how == "wait":
        wait = asyncio.ensure_future(run.wait_for("go"))
        await asyncio.wait([wait], timeout=600)
        return wait.result()
    if how == "moved":
        async with asyncio.timeout(600) as timeout:
            await run.step("move", within_step, timeout.reschedule,
                           loop.time() + 900)
            return await run.wait_for("go")
    if how == "call_at":  # as anyio does
        loop.call_at(loop.time() + 600, asyncio.current_task().cancel)
    elif how == "idle":  # as a pool of connections does
        await run.step("request", within_step, loop.call_later, 600, int)
    else:
        loop.call_later(0, int)
        await asyncio.wait_for(asyncio.sleep(0.001), 600)
    return await run.wait_for("go")


@warm
def with_timer_def(path, how):
    run = current_run()
    note(path, "start")

    async def wait():
        return await asyncio.wait_for(run.wait_for("go"), 600)

    if how == "loop":
        return asyncio.run(wait())
    if how == "pool":
        with ThreadPoolExecutor() as pool:
            return pool.submit(run.wait_for, "go").result(600)
    timer = threading.Timer(600, int)
    timer.start()
    try:
        return run.wait_for("go")
    finally:
        timer.cancel()


@warm
async def attempts(path):
    run = current_run()
    await run.step("flaky", fails_once, path)
    attempt = run.attempt
    await run.wait_for("go")
    return attempt == run.attempt


@stint.task(limits=["gate"])
def gated(path, what):
    return note(path, what)


@warm
async def patched(path):
    run = current_run()
    if os.environ["NAME"] != "b" and await run.patched("new", before="old"):
        await run.step("new", gated, path, "new")
    else:
        await run.step("old", note, path, "old")
    await run.wait_for("go")


@warm
async def saves(path):
    run = current_run()
    note(path, "start")
    for n in 1, 2, 3:
        await run.wait_for("go")
        await run.asave(n)
    await run.wait_for("go")
    first = run.state
    await run.step("save", run.asave, 4)
    await run.wait_for("go")
    return first


@stint.task
def give_back(path):
    note(path, f"undo-{current_run().undone_value}")


@warm
async def books(path):
    run = current_run()
    while True:
        value = await run.wait_for("go")
        run.undo("book", give_back, path)
        await run.step("book", note, path, value)


@stint.task(keep_warm=600, timeout=1)
async def hangs(_):
    run = current_run()
    await run.sleep("longer than the timeout", 1.1)
    try:
        await run.step("hang", asyncio.sleep, 600)
    except stint.StepFailed as why:
        return why.status


@warm
def pooled(path):
    run = current_run()

    def branch(name):
        return [run.step(name + str(n), note, path, run.wait_for(name))
                for n in range(2)]

    with ThreadPoolExecutor() as pool:
        return list(pool.map(branch, "xy"))


def fails_once(path):
    if not Path(path + ".failed").exists():
        Path(path + ".failed").touch()
        raise OSError("a replay follows")


async def replayed(path, order):
    """Returns the order of this function, and that of a replay."""
    run = current_run()
    first = await run.step("first", list, order)
    await run.step("replay", fails_once, path)
    return first, order


@stint.task(limits=["slow"])
def limited():
    pass


@warm
async def branches(path, shape, is_race):
    run, order = current_run(), []
    kinds = KINDS | {"L": lambda run, name: run.step(name, limited)}

    async def branch(b, letters):
        for i, letter in enumerate(letters):
            name = f"{b}{letter}{i}"
            try:
                await kinds[letter](run, name)
            except stint.StepFailed:
                name += "!"
            order.append(name)
            run.emit(name)
            await run.step("after " + name, note, path, name)

    tasks = [asyncio.ensure_future(branch(*one)) for one in enumerate(shape)]
    if is_race:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for one in tasks:
            one.cancel()
        await branch("last", shape[0])
    else:
        await asyncio.gather(*tasks)
    return await replayed(path, order)


@warm
async def listens(path, counts):
    run, order = current_run(), []

    async def branch(i, count):
        for _ in range(count):
            order.append(await run.wait_for(f"to-{i}"))

    await asyncio.gather(*(branch(*one) for one in enumerate(counts)))
    return await replayed(path, order)
