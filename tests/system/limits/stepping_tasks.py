# SPDX-License-Identifier: MIT
"""The workflows of test_step_limits.sh. Each step notes its times."""
import asyncio
import time

import stint

stint.limit("llm", running=2)
stint.limit("api", rate=5, per=1)


def note(limit):
    begin = time.time()
    time.sleep(0.03)
    with open("notes", "a") as notes:
        notes.write("%s %.3f %.3f\n" % (limit, begin, time.time()))


@stint.task(limits=["llm"])
def ask():
    note("llm")


@stint.task(limits=["api"])
async def fetch():
    note("api")


@stint.task
def agent():
    run = stint.current_run()
    for _ in range(3):
        run.step("ask", ask)
    run.spend("lm", 5)


@stint.task
async def crawler():
    run = stint.current_run()
    await asyncio.gather(run.sleep("nap", 0.2),
                         *(run.step("fetch", fetch) for _ in range(4)))


@stint.task(limits=["llm"])
def hang():
    open("hangs", "w").close()
    time.sleep(600)


@stint.task
def stuck():
    stint.current_run().step("hang", hang)
