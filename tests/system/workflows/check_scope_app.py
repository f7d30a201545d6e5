# SPDX-License-Identifier: MIT
"""Two releases of workflows that test_check_scope.sh checks while they run.
check_scope_app.mjs has the same for Node.js."""
import asyncio
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import stint
from stint import current_run, task

NEW = os.environ["CODE"] == "new"


def hang() -> None:
    Path("began", current_run().id).touch()
    while True:
        time.sleep(0.1)


async def branches(last: str) -> None:
    """The first branch comes to a new step long before the second one comes to
    the step that was completed last."""
    run = current_run()

    async def quick() -> None:
        await run.step("a", int)
        await run.step("hang", asyncio.sleep, 1000)

    async def slow() -> None:
        await asyncio.sleep(0.1)
        await run.step(last, int)
        await run.step("hang too", asyncio.to_thread, hang)

    await asyncio.gather(quick(), slow())


@task(timeout=900)
async def same_branches() -> None:
    await branches("b")


@task(timeout=900)
async def renames_in_branch() -> None:
    await branches("c" if NEW else "b")


class LatePool(ThreadPoolExecutor):
    """Its work begins long before `submit` returns, as on a busy machine."""

    def _adjust_thread_count(self):
        super()._adjust_thread_count()
        time.sleep(0.1)


@task(timeout=900)
def same_threads() -> None:
    run = current_run()

    def slow() -> None:
        time.sleep(0.05)
        run.step("b", int)
        run.step("hang too", hang)

    with LatePool() as pool:
        for one in [pool.submit(run.step, "hang", time.sleep, 1000),
                    pool.submit(slow)]:
            one.result()


@task(timeout=900)
def skips_by_state() -> None:
    run = current_run()
    if not run.state:
        run.step("first", int)
        run.save({"is_done": True})
    run.step("hang", hang)


@task(timeout=900)
def removes_steps() -> None:
    run = current_run()
    for name in "d" if NEW else "abcd":
        run.step(name, int)
    run.step("hang", hang)


@task(group="shop")
def order() -> None:
    run = current_run()
    for undo in "refund", "credit", "cancel":
        run.undo("pay", undo)
        run.step("pay", int)
    raise RuntimeError("it has a bug")


stint.limit("bank", running=1, group="main")
stint.limit("post", running=1)


@task(limits=["bank/acme"] * NEW)
def refund() -> None: ...


@task(limits=["post"] * NEW)
def credit() -> None: ...


if not NEW:
    @task
    def cancel() -> None: ...
