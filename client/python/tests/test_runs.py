# SPDX-License-Identifier: MIT
"""How a child does runs: hooks, the event loop, threads, and what runs leave.
The tests take the worker's side, and repeat each case in all of its modes."""
import binascii
import os
import socket
import sys
import textwrap
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from test_child import Driver

from stint._runs.run import Cancelled, Run
from stint._worker import cancel_shield
from stint._worker.cancel import Gate, in_this_thread
from stint._worker.frames import Outlet

TASKS = '''
import asyncio, contextlib, contextvars, functools, logging, os, subprocess
import threading, time
from concurrent.futures import ThreadPoolExecutor
import stint
from stint import current_run, task

seen, loops = [], set()
tenant = contextvars.ContextVar("tenant", default="none")
span = contextvars.ContextVar("span", default="none")
pool = ThreadPoolExecutor(2)

@stint.on_start
def connect():
    seen.append("connect")

@stint.on_start
async def open_pool():
    loops.add(asyncio.get_running_loop())
    tenant.set("of the start")

@stint.on_stop
async def close_pool():
    print("closed", loops == {asyncio.get_running_loop()})

@stint.on_stop
def broken():
    print("broken")
    raise OSError("a stop hook fails")

@stint.around
def outer(run):
    if run.context.get("refuse"):
        raise stint.NoRetry("no such tenant")
    if "tenant" in run.context:
        tenant.set(run.context["tenant"])
    seen.append("outer")
    try:
        yield
    except BaseException as e:
        seen.append(type(e).__name__)
        raise
    finally:
        seen.append("outer ends")

@stint.around
async def inner(run):
    loops.add(asyncio.get_running_loop())
    token = span.set(run.id)
    seen.append("inner")
    try:
        if run.context.get("hang"):
            begun()
            await asyncio.sleep(3600)
        yield
    finally:
        await asyncio.sleep(0.001)
        span.reset(token)
        seen.append("inner ends")

def begun():
    current_run().progress(1)

def both(fn):
    """Serves a function as NAME and as async_NAME."""
    async def twin(*args):
        return fn(*args)
    options = {"retry_on": (ConnectionError, KeyError)}
    task(name="async_" + fn.__name__, **options)(twin)
    return task(**options)(fn)

@both
def history():
    told = seen[:-2]
    del seen[:]
    return told

@both
def variables():
    found = [tenant.get(), span.get()]
    tenant.set("leaks")
    return found

@both
def fails(name):
    raise {"retry": stint.Retry, "reset": ConnectionResetError,
           "value": ValueError}[name]()

@both
def unfit():
    return float("nan")

@both
def program():
    return subprocess.run(["/bin/sh", "-c", "echo $STINT_RUN $A"], text=True,
                          env={"A": "a"}, capture_output=True).stdout

@both
def speaks():
    print("from", current_run().id)
    thread = threading.Thread(target=lambda: print(current_run().id))
    thread.start()
    thread.join()
    pool.submit(lambda: print(current_run().id)).result()

@both
def leaves_thread(daemon, fails):
    threading.Thread(target=time.sleep, args=(60,), daemon=daemon).start()
    if fails:
        raise KeyError

@both
def uses_pool():
    pool.submit(time.sleep, 0).result()
    raise KeyError

@task
def spins():
    try:
        begun()
        while True:
            time.sleep(0.01)
    finally:
        seen.append("finally")

@task
async def async_spins():
    try:
        begun()
        await asyncio.sleep(3600)
    finally:
        seen.append("finally")

def decorator(fn):
    @functools.wraps(fn)
    def call(*args):
        return fn(*args)
    return call

@task
@decorator
async def decorated(seconds):
    loops.add(asyncio.get_running_loop())
    if seconds:
        begun()
    await asyncio.sleep(seconds)
    return current_run().id

@task
def own_loop():
    asyncio.run(asyncio.sleep(0))

@task
async def count_loops():
    loops.add(asyncio.get_running_loop())
    return len(loops)

@task
async def in_thread():
    await asyncio.to_thread(lambda: (begun(), time.sleep(3600)))

@task
async def leaves_task():
    async def sibling():
        try:
            await asyncio.sleep(3600)
        finally:
            seen.append("sibling ends")
            os.write(1, b"the sibling ends\\n")
    async def first():
        raise KeyError
    await asyncio.gather(sibling(), first())

shared = []

@task
async def shares(opens):
    if not shared:
        gate = asyncio.Event()
        shared.extend([gate, asyncio.create_task(gate.wait())])
    if opens:
        shared[0].set()
    else:
        begun()
    await asyncio.shield(shared[1])
    return "token"

class Slow:
    """A lock. Its first taker is cancelled just after it has got it."""
    def __init__(self, lock):
        self.lock, self.release, self.is_new = lock, lock.release, True
    def acquire(self):
        self.lock.acquire()
        if self.is_new:
            self.is_new = False
            begun()
            while not current_run().is_cancelled():
                time.sleep(0.01)
            time.sleep(0.2)  # for the exception, which follows at once
    __enter__ = acquire
    def __exit__(self, *_):
        self.release()

@task
def logs(where):
    run, handler = current_run(), logging.StreamHandler()
    log = logging.Logger("log")
    log.addHandler(handler)
    owner, name = {"handler": (handler, "lock"),
                   "output": (run._send.__self__, "_lock")}[where]
    plain, lock = getattr(owner, name), threading.RLock()
    setattr(owner, name, Slow(lock))
    try:
        (run.log if where == "output" else log.error)("text")
        while True:
            time.sleep(0.01)
    except stint.Cancelled:
        return lock._is_owned()
    finally:
        setattr(owner, name, plain)

meeting = threading.Barrier(8)

@task
def meets():
    meeting.wait(120)
    return threading.active_count()

@task
def counts():
    return sum(t.name.startswith("stint-") for t in threading.enumerate())

@task(collect={"tasks": 100, "wait": 0.2}, max_rss="512M", max_tasks=50,
      grace=20)
def many(runs):
    return [len(runs)] * len(runs)
'''


class Case(unittest.TestCase):
    prefix, concurrent, options = "", False, {}

    @classmethod
    def start(cls):
        d = Driver(files={"tasks.py": TASKS},
                   options=dict(cls.options, grace=2))
        cls.addClassCleanup(d.close)
        cls.hello = d.get()
        return d

    @classmethod
    def setUpClass(cls):
        cls.d = cls.start()

    def begin(self, function, *args, id="t", **context):
        self.d.send(type="run", run=id + "@1", concurrent=self.concurrent,
                    task={"function": function, "args": args, "vars": {},
                          "id": id, "context": context})

    def ask(self, function, *args, **more):
        self.begin(self.prefix + function, *args, **more)
        return self.d.get()

    def ask_plain(self, function, *args):
        self.begin(function, *args)
        return self.d.get()

    def cancel(self, function, *args, **context):
        self.begin(function, *args, **context)
        self.assertEqual(self.d.get()["type"], "progress")
        self.d.send(type="cancel", run="t@1", reason="timeout")
        return self.d.get()

    def history(self):
        return self.ask("history")["result"]


class InEachMode:
    def test_hooks_surround_runs_and_the_process(self):
        self.d = self.start()
        self.assertEqual(self.history(), ["connect"])
        self.ask("fails", "value")
        self.assertEqual(self.history()[2:], [
            "outer", "inner", "inner ends", "ValueError", "outer ends"])
        self.d.send(type="exit")
        status, out, err = self.d.end(60)
        self.assertEqual((status, out), (0, "broken\nclosed True\n"))
        self.assertIn("OSError: a stop hook fails", err)

    def test_context_variables_do_not_leak(self):
        self.assertEqual(self.ask("variables", id="a", tenant=7)["result"],
                         [7, "a"])
        self.assertEqual(self.ask("variables", id="b")["result"],
                         ["of the start", "b"])

    def test_a_hook_may_fail_the_run(self):
        got = self.ask("variables", refuse=True)
        self.assertEqual((got["error"], got["retry"]),
                         ("no such tenant", "never"))

    def test_retry_on(self):
        self.assertEqual([self.ask("fails", name).get("retry")
                          for name in ("reset", "value", "retry")],
                         [None, "never", "now"])

    def test_a_traceback_shows_the_task_only(self):
        text = self.ask("fails", "value")["traceback"]
        self.assertIn("in fails", text)
        self.assertNotRegex(text, "contextlib|stint/_")

    def test_a_result_that_cannot_be_stored_is_final_and_hooks_see_it(self):
        self.history()
        got = self.ask("unfit")
        self.assertEqual((got["error"], got["retry"]), (
            "TypeError: the result holds a number that is not finite", "never"))
        self.assertIn("TypeError", self.history())

    def test_a_cancel_passes_through_finally_and_the_hooks(self):
        for _ in range(3):
            got = self.cancel(self.prefix + "spins")
            self.assertEqual(got["error"], "Cancelled: timeout")
            self.assertNotIn("lingers", got)
            self.assertEqual(self.history()[-4:], [
                "finally", "inner ends", "Cancelled", "outer ends"])

    def test_a_cancel_ends_a_hook_that_hangs(self):
        got = self.cancel(self.prefix + "variables", hang=True)
        self.assertEqual(got["error"], "Cancelled: timeout")

    def test_programs_of_overlapping_runs_are_marked(self):
        self.assertEqual(self.ask("program")["result"],
                         "t@1 a\n" if self.concurrent else "a\n")

    def test_output_of_threads_finds_its_run(self):
        for id in "ab":
            got, text = self.ask("speaks", id=id), ""
            while got["type"] == "output":
                self.assertEqual(got["run"], id + "@1")
                text, got = text + got["text"], self.d.get()
            if not self.concurrent:
                text = os.read(self.d.process.stdout.fileno(), 99).decode()
            self.assertEqual(text, f"from {id}\n{id}\n{id}\n")

    def test_a_thread_of_a_failed_run_lingers(self):
        self.assertNotIn("lingers", self.ask("leaves_thread", False, False))
        self.assertNotIn("lingers", self.ask("leaves_thread", True, True))
        self.assertNotIn("lingers", self.ask("uses_pool"))
        self.assertIs(self.ask("leaves_thread", False, True)["lingers"], True)


class WithDef(InEachMode):
    def test_a_cancel_leaves_no_lock_of_logging_or_of_the_output_taken(self):
        for where in "handler", "output":
            with self.subTest(where):
                self.d = self.start()
                answer = self.cancel("logs", where)
                while answer["type"] == "output":
                    answer = self.d.get()
                self.assertIs(answer["result"], False)

    def test_a_plain_decorator_around_async_def(self):
        self.assertEqual(self.ask("decorated", 0)["result"], "t")
        self.assertEqual(self.cancel("decorated", 60)["error"],
                         "Cancelled: timeout")

    def test_one_loop_for_the_life_of_the_process(self):
        for function in ("decorated", "own_loop") * 2:
            got = self.ask(function, *[0] * (function == "decorated"))
            self.assertEqual(got["type"], "done", got)
            self.assertEqual(self.ask("count_loops")["result"], 1)


class WithAsync(InEachMode):
    prefix = "async_"

    def test_work_on_a_thread_lingers_after_a_cancel(self):
        self.assertIs(self.cancel("in_thread")["lingers"], True)

    def test_tasks_of_a_failed_run_are_cancelled_before_it_is_reported(self):
        self.d = self.start()
        answer = self.ask_plain("leaves_task")
        while answer["type"] == "output":
            answer = self.d.get()
        self.assertEqual(answer["error"], "KeyError")
        self.assertNotIn("lingers", answer)
        self.assertIn("sibling ends", self.history())

    def test_the_cancel_of_a_task_that_runs_may_share_disturbs(self):
        self.d = self.start()
        first = self.cancel("shares", False)
        self.assertEqual((first["broken"], first["run"]), (True, "t@1"))
        self.assertNotIn("lingers", self.d.get())


class DefAlone(WithDef, Case):
    def test_the_wait_for_a_thread_ends_before_the_timeout(self):
        slow = ("\nimport stint._worker.protocol\n"
                "stint._worker.protocol.SETTLE_S = 600\n")
        d = Driver(files={"tasks.py": TASKS + slow}, options={"grace": 2400})
        self.addCleanup(d.close)
        d.get()
        d.send(type="run", run="t@1", timeout=4,
               task={"function": "leaves_thread", "args": [False, True],
                     "vars": {}, "id": "t"})
        got = d.get()
        self.assertEqual((got["error"], got["lingers"]), ("KeyError", True))

    def test_hello_has_the_settings(self):
        origin = {"module": "tasks", "source": binascii.crc32(TASKS.encode())}
        self.assertEqual(self.hello["settings"]["many"], {
            **origin, "collect": {"tasks": 100, "wait": 0.2},
            "max_rss": "512M", "max_tasks": 50, "grace": 20})
        self.assertEqual(self.hello["settings"]["spins"], origin)
        self.assertNotIn("spins", self.hello["concurrent"])


class DefOnThreads(WithDef, Case):
    concurrent, options = True, {"threads": 8}

    def test_runs_overlap_and_threads_are_used_again(self):
        self.d = self.start()
        self.assertIn("meets", self.hello["concurrent"])
        self.assertNotIn("many", self.hello["concurrent"])
        for _ in range(5):
            for id in "abcdefgh":
                self.begin("meets", id=id)
            self.assertEqual([self.d.get()["result"] for _ in range(8)],
                             [9] * 8)  # with the main thread

    def test_threads_are_there_before_the_work(self):
        self.d = self.start()
        self.begin("counts")
        self.assertEqual(self.d.get()["result"], 8)


class Outlets(unittest.TestCase):
    def pair(self):
        pair = socket.socketpair()
        for one in pair:
            self.addCleanup(one.close)
        return pair

    def test_all_arrives_in_order_through_a_full_socket(self):
        ours, theirs = self.pair()
        ours.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1)
        outlet = Outlet(ours, threads=True)
        pieces = [os.urandom(n) for n in range(1, 9000, 37)]
        with ThreadPoolExecutor(1) as pool, theirs.makefile("rb") as file:
            read = pool.submit(file.read)
            for piece in pieces:
                outlet.write(piece)
            ours.shutdown(socket.SHUT_WR)
            self.assertEqual(read.result(), b"".join(pieces))

    def test_a_short_frame_is_written_whole_or_not_at_all(self):
        for threads in (False, True):
            ours, theirs = self.pair()
            ours.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1)
            outlet, n = Outlet(ours, threads=threads), 0
            self.assertFalse(outlet.write_at_once(b"x" * 2049))
            while outlet.write_at_once(b"x" * 2048):
                n += 2048
            self.assertEqual(len(theirs.recv(1 << 20)), n)

    def test_nothing_goes_to_a_socket_that_has_got_its_number(self):
        for threads in (False, True):
            (ours, _), (other, _) = self.pair(), self.pair()
            outlet = Outlet(ours, threads=threads)
            os.dup2(other.fileno(), ours.fileno())
            with self.assertRaisesRegex(OSError, "the task has closed it"):
                outlet.write(b"x")


class SlowGate(Gate):
    """Its knock pauses between the look at the shield and the interruption."""

    def __setattr__(self, name, value):
        if name == "is_spent" and value:
            time.sleep(0.001)
        super().__setattr__(name, value)


class Shields(unittest.TestCase):
    def interrupt(self, kind, outside_s):
        """Returns whether the thread has got Cancelled behind its shield."""
        task = {"id": "t", "function": "f", "args": [], "vars": {}}
        gate = kind(Run({"run": "t@1", "task": task}, None), False)
        is_open, inside = threading.Event(), []

        def spin():
            gate.open(in_this_thread())
            is_open.set()
            until = time.monotonic() + 10
            while time.monotonic() < until:
                time.sleep(outside_s)
                cancel_shield.enter()
                inside.append(True)
                time.sleep(0.003)
                inside.pop()
                cancel_shield.leave()

        with ThreadPoolExecutor(1) as pool:
            done = pool.submit(spin)
            is_open.wait()
            gate.run.cancel_reason = "stopped"
            gate.knock()
            self.assertIsInstance(done.exception(), Cancelled)
        return bool(inside)

    def test_one_knock_reaches_a_busy_thread_and_never_behind_its_shield(self):
        for kind in Gate, SlowGate:
            for us in range(0, 1000, 10):
                self.assertFalse(self.interrupt(kind, us / 1e6))


class AsyncAlone(WithAsync, Case):
    pass


class AsyncOverlapping(WithAsync, Case):
    concurrent = True


class Modules(unittest.TestCase):
    def start(self, *modules, program=None, **files):
        d = Driver(modules, {name + ".py": "import stint\n" +
                             textwrap.dedent(text)
                             for name, text in files.items()}, program)
        self.addCleanup(d.close)
        return d

    def fails(self, d):
        self.assertIsNone(d.get())
        status, _, err = d.end(60)
        self.assertEqual(status, 1)
        return err

    CLEANUP = "@stint.task\ndef cleanup(): return __name__\n"

    def test_one_name_in_two_modules(self):
        err = self.fails(self.start("a", "b", a=self.CLEANUP, b=self.CLEANUP))
        self.assertIn("two tasks named cleanup, in a and in b", err)
        self.assertIn('configure(names="module")', err)

    def test_names_by_module_whenever_that_is_chosen(self):
        d = self.start("a", "c", "b", a=self.CLEANUP, b=self.CLEANUP, c='''
            import a
            stint.configure(names="module")
            @stint.task(name="own")
            def f(): return [a.cleanup.name, a.cleanup.options().name]
            ''')
        self.assertEqual(d.get()["functions"],
                         ["a.cleanup", "own", "b.cleanup", "cleanup"])
        self.assertEqual(d.ask("b.cleanup")["result"], "b")
        self.assertEqual(d.ask("own")["result"], ["a.cleanup"] * 2)

    def test_a_module_that_does_not_import_the_choice_keeps_its_names(self):
        files = {"names": "stint.configure(names='module')",
                 "a": "import names\n@stint.task\ndef one(): pass",
                 "b": "@stint.task\ndef two(): return 2",
                 "c": "from a import one\n@stint.task\ndef three(): pass"}
        for modules in "abc", "bca":
            d = self.start(*modules, **files)
            self.assertEqual(sorted(d.get()["functions"]),
                             ["a.one", "b.two", "c.three", "two"])
            self.assertEqual(d.ask("two")["result"], 2)
            d.send(type="exit")
            self.assertRegex(d.end(60)[2], r"\Astint: a program that imports "
                             r"only b queues b.two as two\.[^\n]*\n\Z")

    def test_a_module_that_is_loaded_twice(self):
        d = self.start(program=[sys.executable, "app.py"], app='''
            import importlib
            stint.configure(names="module")
            started = []
            @stint.on_start
            def start(): started.append(1)
            @stint.task
            def f():
                import app
                return started
            if __name__ == "__main__":
                stint.run()
            ''')
        self.assertEqual(d.get()["functions"], ["app.f"])
        self.assertEqual([d.ask("app.f")["result"] for _ in "ab"], [[1], [1]])
        d = self.start("b", a="@stint.on_start\ndef start(): print('once')\n"
                       + self.CLEANUP,
                       b="import a, importlib; importlib.reload(a)")
        self.assertEqual(d.get()["functions"], ["cleanup"])
        d.send(type="exit")
        self.assertEqual(d.end(60)[1], "once\n")

    def test_parents_that_are_missing_are_an_error(self):
        d = self.start("a", a="@stint.task\n"
                       "def f(): return list(stint.current_run().parents)")
        d.get()
        d.send(type="run", run="t@1", task={
            "function": "f", "args": [], "vars": {}, "id": "t",
            "parents": "there is no result of p"})
        self.assertEqual(d.get()["error"], "Error: there is no result of p")

    def test_a_task_that_is_defined_too_late(self):
        d = self.start("a", b=self.CLEANUP,
                       a="@stint.task\ndef f(): import b")
        d.get()
        self.assertEqual(d.ask("f")["type"], "done")
        d.send(type="exit")
        self.assertIn("cleanup is defined after the worker has started",
                      d.end(60)[2])

    def test_a_start_hook_that_fails_sends_no_hello(self):
        err = self.fails(self.start("a", a=self.CLEANUP + textwrap.dedent('''
            @stint.on_start
            async def connect(): raise OSError("no database")
            ''')))
        self.assertRegex(err, r'(?s)\ATraceback [^\n]*\n  File "[^"]*a.py", '
                         r"line \d+, in connect\n.*OSError: no database\n\Z")

    def test_wrong_hooks_and_settings_are_refused_at_once(self):
        for text, said in (
                ("@stint.around\ndef f(): yield", r"a function of \(run\)"),
                ("@stint.around\nasync def f(run): pass", "must yield"),
                ("@stint.on_queue\nasync def f(task): pass", "cannot be async"),
                ("stint.task(retry_on='x')", "retry_on: must be classes"),
                ("stint.task(grace=-1, max_rss='a', collect={'task': 1})",
                 "grace: .*; max_rss: .*; collect: "),
                ("stint.configure(names='long')", "must be .bare. or")):
            self.assertRegex(self.fails(self.start("a", a=text)), said)
