# SPDX-License-Identifier: MIT
"""For test_recipes.sh: the same calls give the same results with a worker and
under testing(). Run: tour.py worker|testing"""
import asyncio
import contextlib
import sys

import stint
from stint import task


@task(retry_failed=3, retry_delay=0.01, timeout=30)
def add(a: int, b: int) -> int:
    stint.current_run().progress(50)
    return a + b


@task(retry_failed=1, retry_delay=0.01)
async def broken() -> None:
    raise ValueError(stint.current_run().attempt)


@task
async def outer(n: int) -> list[str]:
    job = await add.adelay(add(n, 1), 1)
    stint.current_run().log(str(n))
    return [stint.current_run().id, job.id]


async def many() -> None:
    jobs = await asyncio.gather(*map(outer.adelay, range(100)))
    async with stint.aio.Client() as client:
        for n, job in enumerate(jobs):
            own, inner = await job.aget(90)
            assert own == job.id and await stint.Job(inner).aget(90) == n + 2
            got = await client.task_status(own, output=True)
            assert got["output"].strip() == str(n), got


def main() -> None:
    client = stint.default_client()
    client.keep_events(2000)
    assert add.delay(1, 2).get(timeout=90) == add(1, 2) == 3
    try:
        broken.delay().get(90)
        raise AssertionError("it did not fail")
    except stint.TaskFailed as why:
        assert why.error == "ValueError: 2" and "in broken" in why.traceback

    job = add.options(priority=5, start_time="+1h").delay(2, 2)
    assert client.why(job.id)["status"] == "QUEUED"
    client.set_priority(job.id, 6)
    assert [t["priority"] for t in client.search(status="QUEUED")] == [6]
    client.run_now(job.id)
    assert job.get(90) == 4
    assert len(list(client.events(id=job.id, ended=True))) == 1
    asyncio.run(many())

    rome = add.options(timezone="Europe/Rome")
    assert [rome.schedule("y", "@yearly", 1, n) for n in (1, 1, 2)] == [
        "created", "unchanged", "changed"]


if __name__ == "__main__":
    is_test = sys.argv[1] == "testing"
    with stint.testing() if is_test else contextlib.nullcontext():
        main()
