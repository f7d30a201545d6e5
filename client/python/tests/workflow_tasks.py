# SPDX-License-Identifier: MIT
"""The functions that the workers of worker_case.py serve."""
import asyncio
import contextlib
import ctypes
import gc
import os
import signal
import sys
import threading
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import stint
from stint import current_run, task


def note(path, what):
    """Adds a line to the file, and returns how often it has that line."""
    with open(path, "a+") as f:
        print(what, file=f)
        f.seek(0)
        return f.read().split().count(what)


@task
def double(x):
    return x * 2


@task
def loses_a_step(path):
    """Takes back its second step, as a failover would."""
    import redis  # loads_slowly has to be the first to import it.

    run, server = current_run(), redis.from_url(os.environ["STINT_URL"])
    states, journal = "{stint:main}:state", "{stint:main}:journal:" + run.id
    run.step("kept", note, path, "kept")
    record, steps = server.hget(states, run.id), server.dump(journal)
    if run.step("lost", note, path, "lost") == 1:
        server.pipeline().hset(states, run.id, record).restore(
            journal, 0, steps, replace=True).execute()
    return run.call("c", double, 2)


paused = weakref.WeakSet()


@task
async def kept_runs():
    """Returns how many of its earlier runs only a collection would free."""
    gc.disable()
    count, run = len(paused), current_run()
    paused.add(run._steps._flow)
    await run.sleep("s", 0.05)
    return count


@task
async def stalls(path):
    time.sleep(3)
    note(path, "stalled")


@task
def holds_interpreter(path):
    ctypes.PyDLL(None).sleep(3)
    note(path, "stalled")


@task
def outlasts_stall(path, how):
    def charge():
        n = note(path, how)
        while "stalled" not in Path(path).read_text():
            time.sleep(0.01)
        while how == "hangs" and n == 1:
            time.sleep(0.01)
        return 1 / (n - 1)

    return current_run().step("charge", charge) if how == "step" else charge()


@task(retry_on=ZeroDivisionError)
async def suffers(path):
    async def get():
        n = note(path, "get")
        while "stalled" not in Path(path).read_text():
            await asyncio.sleep(0.01)
        return current_run().is_last_attempt / (n - 1)

    try:
        return await current_run().step("get", get)
    except stint.StepFailed:
        return "undone"


@task
async def drops_a_signal(is_over=False):
    run = current_run()
    if not is_over:
        wait = asyncio.ensure_future(run.wait_for("go"))
        await asyncio.sleep(0)
        wait.cancel()
        run.start_over(True)


@task(timeout=0.2, grace=60)
async def undoes_a_thread(path):
    def book():
        time.sleep(2)
        note(path, "booked")

    try:
        await current_run().step("book", asyncio.to_thread, book)
    except stint.StepFailed:
        await current_run().step("undo", note, path, "undone")


@task
async def blocks_alone():
    await current_run().step("tool", time.sleep, 0.6)


@task
async def gives_up_a_thread():
    done = []

    def book():
        time.sleep(2)
        done.append("booked")

    try:
        await current_run().step("book", lambda: asyncio.wait_for(
            asyncio.to_thread(book), 1))
    except stint.StepFailed:
        return done.copy()


RELEASED = threading.Event()


@task
def undoes_a_hang():
    try:
        current_run().step("book", RELEASED.wait)
    except stint.StepFailed as e:
        return current_run().step("undo", str, e.status)


@task
async def lacks_a_thread():
    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor(1))
    loop.run_in_executor(None, time.sleep, 2)
    try:
        await current_run().step("a", asyncio.to_thread, int)
    except stint.StepFailed as e:
        return e.status


@task
async def hangs_in_all_threads():
    await current_run().step("hang", lambda: asyncio.gather(
        *(asyncio.to_thread(RELEASED.wait) for _ in range(32))))


@task
async def gives_up_all_threads():
    await asyncio.wait([asyncio.create_task(asyncio.to_thread(RELEASED.wait))
                        for _ in range(32)], timeout=0.5)
    return os.getpid()


@task
async def pid_from_a_thread(is_step):
    if is_step:
        await current_run().step("a", in_a_thread, int)
        await current_run().sleep("pause", 0.5)
    return await asyncio.to_thread(os.getpid)


@task
async def needs_a_thread(is_direct):
    await asyncio.sleep(1)
    await current_run().step(
        "a", asyncio.to_thread if is_direct else in_a_thread, int)


ONE_THREAD = ThreadPoolExecutor(1)


async def in_a_thread(fn):
    await asyncio.to_thread(fn)


@task
async def shares_a_thread(file, form):
    def work():
        with open(file, "a") as log:
            log.write("x")
        time.sleep(0.5)

    asyncio.get_running_loop().set_default_executor(ONE_THREAD)
    await current_run().step("a", {
        "helper": in_a_thread, "lambda": lambda fn: asyncio.to_thread(fn),
        "itself": asyncio.to_thread}[form], work)
    await current_run().asave(1)


@task
async def holds_the_thread():
    await asyncio.get_running_loop().run_in_executor(ONE_THREAD, time.sleep, 4)


@task
async def spins_in_a_thread():
    async def spin():
        while True:
            await asyncio.to_thread(time.sleep, 0.1)

    asyncio.get_running_loop().set_default_executor(ONE_THREAD)
    ends = await asyncio.gather(*(current_run().step(c, spin) for c in "ab"),
                                return_exceptions=True)
    return [one.status for one in ends]


@task
async def cart():
    run, items = current_run(), []

    async def listen():
        while True:
            items.append(await run.wait_for("add"))

    listener = asyncio.ensure_future(listen())
    await run.wait_for("checkout")
    listener.cancel()
    return items


uncollected = []


@task
async def hangs_in_branches():
    run = current_run()

    async def both():
        for one in asyncio.as_completed([asyncio.sleep(999) for _ in "12"]):
            await one

    async def branch():
        await run.step("b", both)

    tasks = list(map(asyncio.ensure_future, (
        run.step("a", asyncio.sleep, 999), branch())))
    uncollected.append(tasks)
    await asyncio.wait(tasks)
    return tasks[1].exception().status


class SlowDriver:
    n_loads = 0

    @classmethod
    def find_spec(cls, name, *_):
        if name == "redis":
            cls.n_loads += 1
            time.sleep(3)


@task
async def loads_slowly():
    sys.meta_path.insert(0, SlowDriver)
    await current_run().call("c", "nothing")
    return SlowDriver.n_loads


@task
async def nothing():
    pass


@task
async def stays(path):
    note(path, "stays")
    await asyncio.Event().wait()


@task(retry_failed=1, retry_delay=0)
def every(path):
    run = current_run()
    got = [run.step("a", note, path, "a"), run.step("big", "ü".zfill, 100000)]
    run.step("flaky", lambda: 1 / (note(path, "flaky") - 1))
    run.sleep("s", 0.01)
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda name: run.step(name, note, path, name), "xy"))
    return [got[0], len(got[1]), run.wait_for("go"),
            run.wait_for("no", timeout=0.01), run.map("m", double, [1, 2, 3]),
            run.call("c", double, 4)]


@task(retry_failed=1, retry_delay=0)
async def every_async(path):
    run = current_run()
    got = await asyncio.gather(run.step("a", note, path, "a"),
                               run.step("big", "ü".zfill, 100000))
    await run.step("flaky", lambda: 1 / (note(path, "flaky") - 1))
    await run.sleep("s", 0.01)
    await asyncio.gather(*(run.step(name, note, path, name) for name in "xy"))
    return [got[0], len(got[1]), await run.wait_for("go"),
            await run.wait_for("no", timeout=0.01), *await asyncio.gather(
                run.map("m", double, [1, 2, 3]), run.call("c", double, 4))]


@task(retry_failed=1, retry_delay=0)
def crashes(path):
    def die_once(name):
        if note(path, name) == 1:
            os.kill(os.getpid(), signal.SIGKILL)

    run = current_run()
    for name in "ab":
        run.step("before", note, path, "before-" + name)
        run.step("crash", die_once, name)


@task
def hangs(path):
    def hang():
        note(path, "hangs")
        while True:
            time.sleep(0.01)

    run = current_run()
    try:
        run.step("hang", hang)
    finally:
        run.step("late", note, path, "late")


@task(timeout=0.2)
def stumbles(how):
    if how == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    time.sleep(600)


@task
def saga(how, catches):
    run = current_run()
    run.progress(50)
    try:
        run.step("hotel", stumbles, how)
    except stint.StepFailed as e:
        if not catches:
            raise
        run.wait_for("undo")
        return [e.status, e.error]


@task(timeout=0.2, retry_failed=1, retry_delay=0)
async def quotes(path):
    note(path, "quote")
    await asyncio.sleep(600)


@task
async def late_beside(path):
    async def charge(n):
        note(path, "charge%d" % n)
        await asyncio.sleep(1)

    async def charges():
        for n in range(2):
            await run.step("charge", charge, n)

    run = current_run()
    await asyncio.gather(run.step("quote", quotes, path), charges())


@task(timeout=1)
async def slow(path, what):
    await asyncio.to_thread(until, path, what)


@task(timeout=1.1)
async def slower():
    await asyncio.sleep(600)


@task(timeout=600)
async def stands_beside(path):
    run = current_run()
    run.progress(50)
    await asyncio.gather(
        run.step("slow 100%", slow, path, "slow"),
        run.step("quote", slower),
        run.step("healthy", asyncio.to_thread, until, path, "healthy"))


@task
async def late_in_pool(path):
    """The others end together, which leaves only the late step under way."""
    async def sends(n):
        async with pool:
            await run.step("send-%d" % n, send, n)

    async def send(n):
        note(path, n)
        await asyncio.sleep(0.15)

    run, pool = current_run(), asyncio.Semaphore(2)
    await asyncio.gather(run.step("quote", quotes, path),
                         *map(sends, range(12)))


@task(timeout=600)
def until(path, what):
    """Notes that it has begun, and waits until the file has `what`."""
    note(path, "begun")
    while what not in Path(path).read_text().split():
        time.sleep(0.01)


@task
def paces():
    """Its stretches are within a timeout of 1 s, and their sum is not."""
    run = current_run()
    for i in range(6):
        run.step("send", int, i)
        time.sleep(0.25)
    run.sleep("later", 0.01)
    return run.time_left() > 0.5


@task
async def paces_async():
    run = current_run()
    for i in range(6):
        await run.step("send", int, i)
        await asyncio.sleep(0.25)
    await run.sleep("later", 0.01)
    return run.time_left() > 0.5


@task
async def queues(hangs):
    """Each step is within a timeout of 1 s once it has the only thread."""
    run, loop = current_run(), asyncio.get_running_loop()
    with ThreadPoolExecutor(1) as pool:
        await asyncio.gather(
            *(run.step("s%d" % i, loop.run_in_executor, pool, time.sleep, 0.25)
              for i in range(6)),
            run.step("last", asyncio.sleep, 600 * hangs))


@task
def encodes(path):
    run = current_run()
    run.progress(40)
    run.sleep("first", 0.01)
    run.step("encode", until, path, "go")


@task
def relay(path):
    run = current_run()
    run.step("first", until, path, "go")
    return run.step("second", os.getppid)


@task
def adds(total):
    run = current_run()
    name, amount = run.wait_any("add", "end")
    return total if name == "end" else run.start_over(total + amount)


@task(timeout=600)
def counts(n):
    run = current_run()
    total = sum(run.step("add", int, i) for i in range(n))
    run.sleep("s", 0.001)
    return total


@task(timeout=600)
def maps(child, n):
    return current_run().map("m", child, range(n))


@task
def calls(child, *args):
    try:
        return current_run().call("c", child, *args)
    except stint.ChildFailed as e:
        return [e.status, e.error, e.error_class]


@task
def calls_a_mock():
    with mock.patch(__name__ + ".double"):
        return current_run().call("c", double, 1)


@task
def opens(text):
    raise OSError(2, text, "a.txt")


@task(collect={"tasks": 2})
def opens_many(runs):
    return [OSError(2, *run.args, "a.txt") for run in runs]


@task
def reads_cause(child, *args):
    try:
        current_run().call("c", child, *args)
    except stint.ChildFailed as e:
        return [type(e.cause).__name__, getattr(e.cause, "filename", None)]


@task
def fails_first(path):
    return 1 / (note(path, "try") - 1)


@task
def books(path):
    return current_run().call("book", fails_first, path)


@task(timeout=600)
def undoes_slowly(path):
    run = current_run()
    try:
        return run.step("book", lambda: 1 / (note(path, "book") - 1))
    except stint.StepFailed:
        run.step("undo", lambda: time.sleep(999 * (note(path, "undo") == 1)))
        return "undone"


@task(collect={"tasks": 2})
def collects(runs):
    runs[0].step("a", int)


@task
async def idles(path):
    await asyncio.sleep(100 if note(path, "idle") == 1 else 0)


@task
async def crashes_beside(path):
    """The second step ends the process once, without a turn of the loop."""
    async def works():
        time.sleep(0.01)
        note(path, "work")

    async def crashes():
        if note(path, "crash") == 1:
            os._exit(1)

    run = current_run()
    await asyncio.gather(run.step("a", works), run.step("b", crashes))


@task(timeout=600)
async def never_answers():
    await asyncio.sleep(600)


@task
async def falls_back():
    run = current_run()
    try:
        return await asyncio.wait_for(run.step("first", never_answers), 2)
    except TimeoutError:
        value = await run.step("second", str, "fallback")
    await run.sleep("nap", 0.1)
    return value


def outlast(path, way):
    """Returns after the cancel of its run."""
    run = current_run()
    goes_on = {"asks": lambda: not run.is_cancelled(),
               "saves": lambda: run.save(1)}.get(way, lambda: not run._reason)
    with contextlib.suppress(stint.Cancelled):
        note(path, way)
        while goes_on() or way == "catches":
            time.sleep(0.01)
        time.sleep(0.1)


@task
def outlasts(path, way):
    if way == "catches":
        return current_run().step("a", outlast, path, way)
    with ThreadPoolExecutor() as pool:
        return pool.submit(current_run().step, "a", outlast, path, way).result()


@task(cancel="poll")
def outlasts_polling(path, way):
    current_run().step("a", outlast, path, way)


@task
async def outlasts_async(path, way):
    async def catch():
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(600 * note(path, way))

    await (current_run().step("a", catch) if way == "catches"
           else current_run().step("a", outlast, path, way))


@task(name="fails_twice")
async def fails_twice():
    def fail(name):
        raise KeyError(f"{name}-{current_run().attempt}") from (
            OSError("refused") if name == "c" else None)

    for names in "ab", "c":
        await asyncio.gather(*[current_run().step(name, fail, name)
                               for name in names], return_exceptions=True)


@task
def unbook(path):
    note(path, "undo-%s" % current_run().undone_value)


@task
def books_slowly(path):
    def book():
        note(path, "begin")
        while not os.path.exists(path + ".go"):
            time.sleep(0.01)
        return note(path, "book")

    run = current_run()
    run.undo("book", unbook, path)
    run.step("book", book)
    run.step("more", note, path, "more")


@task(retry_failed=1, retry_delay=0)
def imports_two():
    def read(name):
        if name == "a" and run.state is None and run.save(5):
            raise OSError
        return run.state

    run = current_run()
    return [run.step(name, read, name) for name in "ab"]


@task
def hash_seed():
    return os.environ["PYTHONHASHSEED"]
