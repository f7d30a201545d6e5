# SPDX-License-Identifier: MIT
"""--threads, --preload and stint.Worker, with the real worker."""
import os
import pathlib
import socket
import subprocess
import sys
import textwrap
import unittest
from unittest import mock

import test_serve
from test_serve import STINT, family, setUpModule, tearDownModule  # noqa: F401

TASKS = '''
import asyncio, os, random, subprocess, time
import stint
from stint import current_run, task

print("imported")

def note(name):
    with open("%s.%s" % (name, os.getpid()), "a") as f:
        f.write(".")

if not os.path.exists("no hooks"):
    stint.on_start(lambda: note("started"))
    stint.on_stop(lambda: note("stopped"))

@task
def block():
    open("blocks." + current_run().id, "w").close()
    print("waits", current_run().id)
    while not os.path.exists("go"):
        time.sleep(0.5)
    return [os.getpid(), random.random()]

@task
def naps():
    os.write(1, b"naps\\n")
    time.sleep(999)

@task
def deaf():
    time.sleep(999)

@task
def program():
    subprocess.run(["flock", "-n", "lock", "sleep", "999"], check=True)

@task
def fails(leaves):
    if leaves:
        subprocess.Popen(["sleep", "999"])
    else:
        subprocess.run(["true"])
    raise ValueError

helper = []

@task
def converts(gate):
    if not helper:
        helper.append(subprocess.Popen(["cat"], bufsize=0, stdin=-1, stdout=-1))
    open("converts." + current_run().id, "w").close()
    while not os.path.exists(gate):
        time.sleep(0.05)
    helper[0].stdin.write(b"7")
    return int(helper[0].stdout.read(1))

loop, batch = [], []

async def flush():
    while True:
        await asyncio.sleep(0.01)
        while batch:
            n, future = batch.pop(0)
            future.set_result(1 / n)

@task
async def batches(n):
    loop[:] = loop or [asyncio.create_task(flush())]
    batch.append((n, asyncio.get_running_loop().create_future()))
    return await batch[-1][1]

WAITER = ["sh", "-c", "echo $$ >new; mv new program; exec sleep 999"]

@task
def waits(how):
    if how == "run":
        subprocess.run(WAITER)
    else:
        getattr(subprocess.Popen(WAITER), how)()

@task
async def awaits(how):
    await getattr(await asyncio.create_subprocess_exec(*WAITER), how)()

@task(collect={"tasks": 3, "wait": 60})
def three(runs):
    return [len(runs)] * len(runs)

@task(max_tasks=1)
def once():
    return os.getpid()

@task
async def loop_id():
    return id(asyncio.get_running_loop())
'''


def memory_mb(pids):
    """Counts pages that processes share once."""
    return sum(int(line.split()[1]) for pid in pids for line in pathlib.Path(
        "/proc/%s/smaps_rollup" % pid).read_text().splitlines()
        if line.startswith("Pss:")) / 1024


class Case(test_serve.Tools, unittest.TestCase):
    FILE, SOURCE = "tasks.py", TASKS

    def start(self, *words):
        with open(self.dir / "log", "w") as log, \
                open(self.dir / "out", "w") as out:
            worker = subprocess.Popen(
                [STINT, "worker", "--shutdown", "0.1", *words, *self.space],
                cwd=self.dir, stdout=out, stderr=log)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.terminate)
        return worker

    def printed(self):
        return (self.dir / "out").read_text()

    def count(self, pattern):
        return len(list(self.dir.glob(pattern)))


class Flags(Case):
    @mock.patch.dict(os.environ, PYTHONDONTWRITEBYTECODE="")
    def test_the_memory_of_64_runs_that_block(self):
        """The first worker leaves the bytecode that an installed package has.
        Compiling it would cost each fork 0.2 MB."""
        self.write("no hooks", "")
        self.queue("naps", ["n%d" % i for i in range(64)], timeout=600)
        for words, most_mb in (("--threads 64", 60),
                               ("--preload --concurrency 64", 150)):
            worker = self.start("--python", "tasks", "--grace", "0.1",
                                *words.split())
            self.until(lambda: self.printed().count("naps\n") == 64)
            mb = memory_mb(family(worker.pid))
            print("%s takes %.0f MB" % (words, mb))
            self.assertLess(mb, most_mb)
            worker.terminate()
            worker.wait()

    def block_4(self, processes, *words):
        self.queue("block", "abcd", timeout=600)
        worker = self.start("--python", "tasks", *words)
        self.until(lambda: self.count("blocks.*") == 4)
        self.write("go", "")
        tasks = [self.ends(one) for one in "abcd"]
        self.assertEqual([t["output"] for t in tasks],
                         ["waits %s\n" % one for one in "abcd"])
        pids, randoms = zip(*(t["result"] for t in tasks))
        worker.terminate()
        worker.wait()
        self.assertEqual(sorted(self.printed().splitlines()), [
            "imported", *("waits " + one for one in "abcd")])
        self.assertEqual(len(set(randoms)), 4)
        self.assertEqual([len(set(pids)), self.count("started.*"),
                          self.count("stopped.*")], [processes] * 3)

    def test_threads(self):
        self.block_4(1, "--threads", "4")

    def test_preload(self):
        self.block_4(4, "--preload", "--concurrency", "4")

    def test_preload_shares_no_connection(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            address = server.getsockname()
            self.write("tasks.py", TASKS + textwrap.dedent("""
                import socket, sqlite3
                connection = socket.create_connection(%r)
                db = sqlite3.connect("shop.db")
                db.execute("create table if not exists orders (id)")

                @task(max_tasks=1)
                def port():
                    return connection.getsockname()[1]
                """ % (address,)))
            self.queue("port", "abc")
            worker = self.start("--python", "tasks", "--preload",
                                "--concurrency", "2")
            self.assertEqual(
                len({self.ends(one)["result"] for one in "abc"}), 3)
            worker.terminate()
            self.assertEqual(worker.wait(), 0)
        warning, = [line for line in self.log().splitlines()
                    if "level=warn event=preload" in line]
        self.assertIn("%s:%d" % address, warning)
        self.assertIn("/shop.db", warning)

    def test_preload_forks_beside_what_is_no_shared_connection(self):
        self.write("tasks.py", TASKS + textwrap.dedent("""
            import socket
            pair = socket.socketpair()
            listener = socket.create_server(("127.0.0.1", 0))
            datagrams = socket.socket(type=socket.SOCK_DGRAM)
            datagrams.connect(listener.getsockname())
            once.options(start_time="+1h").delay()
            """))
        self.block_4(4, "--preload", "--concurrency", "4")

    def test_preload_forks_beside_a_thread_if_warnings_are_errors(self):
        self.write("tasks.py", TASKS + textwrap.dedent("""
            import threading, warnings
            warnings.simplefilter("error", DeprecationWarning)
            threading.Thread(target=time.sleep, args=[999], daemon=True).start()
            """))
        self.queue("once", "a")
        self.start("--python", "tasks", "--preload")
        self.ends("a")
        self.assertIn("runs lack the threads", self.printed())

    NATIVE = TASKS + textwrap.dedent("""
        import ctypes
        libc, thread = ctypes.CDLL(None), ctypes.c_ulong()
        libc.pthread_create(ctypes.byref(thread), None, libc.pause, None)
        """)

    def test_preload_does_not_fork_beside_a_native_thread(self):
        self.write("tasks.py", self.NATIVE + textwrap.dedent("""
            @task
            def has_imported():
                return importer == os.getpid()
            importer = os.getpid()
            """))
        self.queue("has_imported", "a")
        self.start("--python", "tasks", "--preload")
        self.assertIs(self.ends("a")["result"], True)
        self.assertIn("event=preload threads=1", self.log())

    def test_preload_forks_if_a_library_ends_its_threads_for_that(self):
        self.write("tasks.py", self.NATIVE + textwrap.dedent("""
            threads = [thread]
            def end():
                while threads:
                    libc.pthread_cancel(thread)
                    libc.pthread_join(threads.pop(), None)
            os.register_at_fork(before=end)
            """))
        self.block_4(4, "--preload", "--concurrency", "4")

    def test_a_fork_of_a_run_ends_by_sigterm(self):
        self.write("tasks.py", TASKS + textwrap.dedent("""
            import multiprocessing
            @task
            def forks():
                fork = multiprocessing.get_context("fork").Process(
                    target=time.sleep, args=[999])
                fork.start()
                fork.terminate()
                fork.join()
                return fork.exitcode
            """))
        self.queue("forks", "a")
        self.start("--python", "tasks")
        self.assertEqual(self.ends("a")["result"], -15)

    def test_a_thread_that_cannot_end_costs_its_neighbour_nothing(self):
        self.start("--python", "tasks", "--threads", "4", "--grace", "0.2")
        self.queue("block", "b", timeout=600)
        self.until(lambda: self.count("blocks.b"))
        self.queue("deaf", "d", timeout=0.1)
        self.until(lambda: "event=retire" in self.log())
        self.write("go", "")
        self.assertEqual(len(self.ends("b")["runs"]), 1)
        self.ends("d", "TIMEOUT")

    def test_tries_of_a_program_do_not_overlap(self):
        for i, words in enumerate((["--threads", "2"], ["--preload"])):
            worker = self.start("--python", "tasks", "--concurrency", "2",
                                *words)
            self.queue("program", str(i), timeout=0.5, retry_failed=2,
                       retry_delay=0)
            self.assertEqual(
                [run["status"] for run in self.ends(str(i), "TIMEOUT")["runs"]],
                ["TIMEOUT"] * 3)
            worker.terminate()
            worker.wait()

    def test_a_program_is_found_after_a_search_that_found_none(self):
        self.start("--python", "tasks", "--threads", "4")
        for id, leaves in ("a", "[false]"), ("b", "[true]"):
            self.stint("queue-task", "fails", "--id", id, "--args", leaves)
            self.ends(id, "FAILED")
        self.assertNotIn("event=linger id=a", self.log())
        self.until(lambda: "event=linger id=b" in self.log())

    def test_a_run_whose_helper_ends_with_a_neighbour_loses_no_attempt(self):
        self.start("--python", "tasks", "--threads", "4")
        for id, gate in ("a", "never"), ("b", "go"):
            self.stint("queue-task", "converts", "--id", id, "--timeout", "600",
                       "--args", '["%s"]' % gate)
            self.until(lambda id=id: self.count("converts." + id))
        self.stint("stop-task", "a")
        self.ends("a", "STOPPED")
        self.write("go", "")
        task = self.ends("b")
        self.assertEqual((task["result"], task["times_failed"]), (7, 0))

    def test_a_run_that_waits_for_a_dead_asyncio_task_loses_no_attempt(self):
        self.start("--python", "tasks", "--concurrency", "4",
                   "--processes", "1")
        self.stint("queue-task", "batches", "--id", "bad", "--args", "[0]",
                   "--timeout", "600")
        self.stint("queue-task", "batches", "--id", "good", "--args", "[1]",
                   "--timeout", "2")
        self.until(lambda: "event=retire" in self.log())
        self.stint("stop-task", "bad")
        task = self.ends("good")
        self.assertEqual((task["result"], task["times_failed"]), (1, 0))

    def test_settings_of_a_function_need_no_file(self):
        self.start("--python", "tasks", "--concurrency", "3",
                   "--processes", "1")
        self.queue("three", "abc")
        self.assertEqual(self.ends("a")["result"], 3)
        self.queue("once", "xy")
        self.assertNotEqual(self.ends("x")["result"], self.ends("y")["result"])


class Inside(Case):
    def run_app(self, text, status=0):
        self.stint("stats")  # starts Redis
        done = subprocess.run(
            [sys.executable, "-W", "error", "-c", textwrap.dedent('''
                import asyncio, functools, os, stint, tasks, threading, time
                stint.set_default_client(stint.Client(
                    stint._client.default_client._embedded_url(), namespace=%r))
                Worker = functools.partial(stint.Worker, namespace=%r,
                                           program=%r)
                def until(name):
                    while not os.path.exists(name):
                        time.sleep(0.05)
                ''' % (self.space[1], self.space[1], STINT))
             + textwrap.dedent(text)], cwd=self.dir, capture_output=True,
            text=True, timeout=120)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def test_it_runs_tasks_in_this_process_and_lets_them_finish(self):
        done = self.run_app('''
            for turn in "ab":
                with Worker(concurrency=4):
                    jobs = [tasks.block.options(id=turn + n).delay()
                            for n in "0123"]
                    for job in jobs:
                        until("blocks." + job.id)
                    threading.Timer(0.5, os.mkdir, ["go"]).start()
                assert {job.get(0)[0] for job in jobs} == {os.getpid()}
                os.rmdir("go")
            with Worker():
                jobs = [tasks.three.delay() for _ in "abc"]
                assert jobs[0].get(60) == 3
            ''')
        self.assertEqual(done.stderr, "")
        self.assertIn("waits", done.stdout)
        self.assertEqual(self.status("b2")["output"], "waits b2\n")
        for name in "started.*", "stopped.*":
            self.assertEqual([p.read_text() for p in self.dir.glob(name)],
                             ["..."])

    def test_async_tasks_run_on_the_loop_of_the_application(self):
        self.run_app('''
            async def main():
                async with Worker():
                    job = await tasks.loop_id.adelay()
                    assert await job.aget(60) == id(asyncio.get_running_loop())
                assert asyncio.get_running_loop().get_task_factory() is None
            asyncio.run(main())
            ''')

    def test_closing_needs_none_of_the_threads_of_the_loop(self):
        self.run_app('''
            async def main():
                async with Worker():
                    await asyncio.get_running_loop().shutdown_default_executor()
            asyncio.run(main())
            ''')

    def test_timeouts_and_the_end_of_the_shutdown(self):
        self.run_app('''
            with Worker(shutdown=0.1, grace=2):
                tasks.block.options(id="late", timeout=0.1).delay()
                tasks.deaf.options(id="deaf", timeout=0.1).delay()
                stint.default_client().wait(["late", "deaf"], 60)
                tasks.block.options(id="cut").delay()
                until("blocks.cut")
            ''')
        self.assertEqual(
            [(t["status"], t["times_failed"])
             for t in map(self.status, ("late", "deaf", "cut"))],
            [("TIMEOUT", 1), ("TIMEOUT", 1), ("QUEUED", 0)])

    def test_a_cancel_ends_only_programs_that_the_run_waits_for(self):
        self.run_app('''
            def stop(job, name):
                until(name)
                stint.default_client().stop_task(job.id)
                stint.default_client().wait([job.id], 60)
            with Worker(grace=60):
                job = tasks.converts.delay("never")
                stop(job, "converts." + job.id)
                for f, how in ((tasks.waits, "run"), (tasks.waits, "wait"),
                               (tasks.waits, "communicate"),
                               (tasks.awaits, "wait"),
                               (tasks.awaits, "communicate")):
                    stop(f.delay(how), "program")
                    with open("program") as file:
                        pid = int(file.read())
                    assert not os.path.exists("/proc/%d/cwd" % pid), (f, how)
                    os.remove("program")
                assert tasks.converts.delay(".").get(60) == 7
            ''')

    def test_the_programs_of_runs_end_when_the_application_dies(self):
        self.run_app('''
            with Worker():
                for f, how in (tasks.waits, "run"), (tasks.awaits, "wait"):
                    f.delay(how)
                    until("program")
                    os.rename("program", how)
                os._exit(3)
            ''', 3)  # It reads until the programs have closed their output.
        for how in "run", "wait":
            pid = int((self.dir / how).read_text())
            self.assertFalse(os.path.exists(f"/proc/{pid}/exe"))

    def test_ctrl_c_in_wait_lets_runs_finish(self):
        self.run_app('''
            import signal, sys, traceback
            signal.signal(signal.SIGINT, signal.default_int_handler)
            main = threading.get_ident()
            def is_in(name):
                return any(
                    at.f_code is getattr(stint.Worker, name).__code__ for at, _
                    in traceback.walk_stack(sys._current_frames()[main]))
            def press():
                while not is_in("wait"):
                    time.sleep(0.05)
                signal.pthread_kill(main, signal.SIGINT)
                while not is_in("close"):
                    time.sleep(0.05)
                os.mkdir("go")
            try:
                with Worker(shutdown=60) as worker:
                    tasks.block.options(id="b").delay()
                    until("blocks.b")
                    threading.Thread(target=press, daemon=True).start()
                    worker.wait()
            except KeyboardInterrupt:
                sys.exit(130)
            ''', 130)
        self.assertEqual(self.status("b")["status"], "COMPLETED")
        self.assertEqual(self.count("stopped.*"), 1)

    def test_a_signal_to_all_processes_and_close_count_as_one(self):
        self.run_app('''
            def status():
                return stint.default_client().workers()[0]["status"]
            with Worker(shutdown=60) as worker:
                tasks.block.options(id="b").delay()
                until("blocks.b")
                os.system("kill %d" % worker._process.pid)
                while status() == "ACTIVE":
                    time.sleep(0.05)
                threading.Timer(1, os.mkdir, ["go"]).start()
            ''')
        self.assertEqual(self.status("b")["status"], "COMPLETED")

    def test_a_step_loses_no_try_to_a_signal_to_all_processes(self):
        self.run_app('''
            import pathlib, subprocess
            def signal_all():
                if not os.path.exists("signalled"):
                    pid = worker._process.pid
                    subprocess.run(["sh", "-c", "mkdir signalled; kill $* $$",
                                    "sh", str(pid), *children(pid)], check=True)
            def children(pid):
                for path in pathlib.Path("/proc").glob("[0-9]*/status"):
                    try:
                        if f"PPid:\\t{pid}\\n" in path.read_text():
                            yield path.parent.name
                    except OSError:
                        pass
            @stint.task(name="flow")
            def flow():
                stint.current_run().step("convert", signal_all)
            with Worker() as worker:
                job = flow.options(id="f").delay()
                worker.wait()
            with Worker():
                job.get(60)
            ''')
        self.assertEqual(self.status("f")["times_failed"], 0)

    def test_ctrl_c_costs_no_try_and_excuses_no_later_failure(self):
        done = self.run_app('''
            import signal, subprocess
            os.setsid()
            signal.signal(signal.SIGINT, lambda *_: None)
            os.environ["PATH"] = os.pathsep.join([os.path.dirname(
                Worker.keywords["program"]), os.environ["PATH"]])
            tries = []
            @stint.task(name="convert")
            def convert(n_presses):
                tries.append(n_presses)
                if len(tries) <= n_presses:
                    subprocess.run("trap 'exit 1' INT; kill -INT 0",
                                   shell=True, check=True)
                return 1 / n_presses
            @stint.task(name="flow")
            def flow(n_presses):
                return stint.current_run().step("convert", convert, n_presses)
            with Worker(program=None, shutdown=1):
                for f in convert, flow:
                    began = time.monotonic()
                    assert f.delay(2).get(60) == 0.5
                    assert time.monotonic() - began > 2, "it came back at once"
                    time.sleep(2)  # A signal counts for the shutdown time.
                    job = f.options(id=f.__name__).delay(0)
                    stint.default_client().wait([job.id], 60)
                    assert tries == [2, 2, 2, 0], tries
                    tries.clear()
            ''')
        self.assertIn("event=release", done.stderr)
        self.assertNotIn("runs alone", done.stderr)
        for name in "convert", "flow":
            self.assertEqual(self.status(name)["status"], "FAILED")

    def test_a_failure_after_ctrl_c_runs_once_if_the_application_goes_on(self):
        done = self.run_app('''
            import signal
            os.setsid()
            signal.signal(signal.SIGINT, lambda *_: None)
            os.environ["PATH"] = os.path.dirname(Worker.keywords["program"])
            tries = []
            @stint.task(name="charge")
            def charge(card):
                tries.append(card)
                raise KeyError(card)
            @stint.task(name="flow")
            def flow(card):
                try:
                    stint.current_run().step("charge", lambda: charge(card))
                except stint.StepFailed as e:
                    return repr(e.cause)
            with Worker(program=None, shutdown=5):
                os.killpg(0, signal.SIGINT)
                time.sleep(1)
                charge.options(id="c").delay(0)
                jobs = [flow.options(retry_failed=n - 1, retry_delay=0.1)
                        .delay(n) for n in (1, 2)]
                assert [job.get(60) for job in jobs] == [
                    "KeyError(1)", "KeyError(2)"]
                stint.default_client().wait(["c"], 60)
            assert sorted(tries) == [0, 1, 2, 2], tries
            ''')
        self.assertRegex(done.stderr, "event=report .*KeyError: 0")
        self.assertRegex(done.stderr, "event=step_failed .*KeyError: 1")
        for card in 0, 1:
            self.assertRegex(done.stderr, f"KeyError: {card}.* does not stop")
        self.assertEqual(self.status("c")["error"], "KeyError: 0")

    def test_ctrl_c_excuses_a_step_of_which_the_worker_hears_late(self):
        self.run_app('''
            import signal
            os.setsid()
            signal.signal(signal.SIGINT, lambda *_: None)
            os.environ["PATH"] = os.path.dirname(Worker.keywords["program"])
            tries = []
            def convert():
                tries.append(1)
                if len(tries) == 1:
                    os.killpg(0, signal.SIGINT)
                    time.sleep(0.03)
                worker._process.send_signal(signal.SIGCONT)
                assert len(tries) == 2
            @stint.task(name="flow")
            def flow():
                if not tries:
                    worker._process.send_signal(signal.SIGSTOP)
                stint.current_run().step("convert", convert)
            with Worker(program=None, shutdown=1) as worker:
                flow.delay().get(60)
            ''')

    def test_ctrl_c_excuses_no_later_step_of_its_run(self):
        self.run_app('''
            import signal
            os.setsid()
            signal.signal(signal.SIGINT, lambda *_: None)
            os.environ["PATH"] = os.path.dirname(Worker.keywords["program"])
            tries = []
            @stint.task(name="flow")
            def flow():
                run = stint.current_run()
                run.step("press", os.killpg, 0, signal.SIGINT)
                run.step("work", time.sleep, 1)
                run.step("fail", lambda: tries.append(1) or 1 / 0)
            with Worker(program=None, shutdown=1):
                stint.default_client().wait([flow.delay().id], 60)
            assert tries == [1], tries
            ''')

    def test_a_run_between_ctrl_c_and_the_close_loses_no_attempt(self):
        self.run_app('''
            import signal, subprocess
            os.setsid()
            signal.signal(signal.SIGINT, lambda *_: None)
            os.environ["PATH"] = os.path.dirname(Worker.keywords["program"])
            helper = subprocess.Popen(["/bin/sleep", "900"])
            @stint.task(name="convert")
            def convert(name):
                os.mkdir(name)
                assert helper.poll() is None
            @stint.task(name="flow")
            def flow(name):
                stint.current_run().step("convert", convert, name)
            with Worker(program=None, shutdown=600):
                os.killpg(0, signal.SIGINT)
                helper.wait()
                time.sleep(1)
                for f, name in (flow, "f"), (convert, "c"):
                    f.options(id=name).delay(name)
                    until(name)
            assert not stint.default_client().task_steps("f")
            ''')
        for status in map(self.status, "fc"):
            self.assertEqual((status["status"], status["times_failed"]),
                             ("QUEUED", 0))

    def test_the_exit_of_a_signal_handler_in_a_pool_completes_no_step(self):
        self.run_app('''
            import multiprocessing, signal, sys, warnings
            from concurrent.futures import ProcessPoolExecutor
            warnings.filterwarnings("ignore", ".*multi-threaded")
            signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
            pool = ProcessPoolExecutor(1, multiprocessing.get_context("fork"))
            pool.submit(int).result()
            @stint.task(name="flow")
            def flow():
                step = stint.current_run().step
                step("own", lambda: pool.submit(sys.exit, 0).result())
                step("cut", lambda: pool.submit(signal.raise_signal,
                                                signal.SIGTERM).result())
            with Worker(), pool:
                flow.options(id="f").delay()
                stint.default_client().wait(["f"], 60)
            ''')
        self.assertRegex(self.status("f")["error"], "step cut failed.*143")

    def test_ctrl_c_excuses_nothing_in_an_interactive_session(self):
        self.run_app('''
            import signal, sys
            sys.ps1 = ">>> "
            os.setsid()
            signal.signal(signal.SIGINT, lambda *_: None)
            os.environ["PATH"] = os.path.dirname(Worker.keywords["program"])
            @stint.task(name="typo")
            def typo():
                raise ValueError
            with Worker(program=None, shutdown=600):
                os.killpg(0, signal.SIGINT)
                typo.options(id="t").delay()
                stint.default_client().wait(["t"], 60)
            ''')
        self.assertEqual(self.status("t")["status"], "FAILED")

    def test_a_step_loses_no_try_to_the_exit_of_python(self):
        self.run_app('''
            import atexit, concurrent.futures
            def upload():
                os.mkdir("begun")
                until("exits")
                concurrent.futures.ThreadPoolExecutor().submit(int)
            @stint.task(name="flow")
            def flow():
                stint.current_run().step("upload", upload)
            atexit.register(Worker().start().close)
            atexit.register(os.mkdir, "exits")
            flow.options(id="f").delay()
            until("begun")
            ''')
        status = self.status("f")
        self.assertEqual((status["status"], status["times_failed"]),
                         ("QUEUED", 0))

    def test_the_end_of_the_main_thread_excuses_nothing(self):
        self.run_app('''
            @stint.task(name="typo")
            async def typo():
                raise ValueError
            def serve():
                threading.main_thread().join()
                typo.options(id="t").delay()
                stint.default_client().wait(["t"], 60)
                worker.close()
            worker = Worker(shutdown=600).start()
            threading.Thread(target=serve).start()
            ''')
        self.assertEqual(self.status("t")["status"], "FAILED")

    def test_a_failure_outlasts_a_later_timeout_or_shutdown(self):
        self.run_app('''
            import stint._worker.protocol
            stint._worker.protocol.SETTLE_S = 600
            @stint.task(name="pay")
            async def pay():
                async def rest(run):
                    await asyncio.sleep(0.1)
                    os.mkdir(run.id)
                    while not run.cancelled:
                        await asyncio.sleep(0.05)
                pay.rest = asyncio.create_task(rest(stint.current_run()))
                raise stint.NoRetry("declined")
            with Worker(shutdown=0.1, grace=200):
                pay.options(id="timeout", timeout=3).delay()
                stint.default_client().wait(["timeout"], 60)
                pay.options(id="shutdown").delay()
                until("shutdown")
            ''')
        for status in map(self.status, ("timeout", "shutdown")):
            self.assertEqual(status["status"], "FAILED")
            self.assertIn("declined", status["error"])

    def test_a_run_loses_no_attempt_to_the_end_of_the_event_loop(self):
        self.run_app('''
            async def ship():
                if not os.path.exists("begun"):
                    os.mkdir("begun")
                    await asyncio.sleep(600)
                return "shipped"
            @stint.task(name="flow")
            async def flow():
                return await stint.current_run().step("ship", ship)
            async def lifespan():
                async with Worker():
                    await asyncio.sleep(600)
            async def main():
                main.task = asyncio.create_task(lifespan())
                await asyncio.to_thread(until, "begun")
            job = flow.options(id="f").delay()
            asyncio.run(main())  # cancels all tasks, as a forced quit does
            with Worker():
                assert job.get(60) == "shipped"
            ''')
        self.assertEqual(self.status("f")["times_failed"], 0)

    def test_what_keeps_it_from_starting_is_raised(self):
        for text, said in (
                ("Worker(concurrency=0).start()", "ended with status 2"),
                ("Worker(program='./none').start()", "FileNotFoundError"),
                ("with Worker(), Worker(): pass", "has a worker already"),
                ("stint.on_start(lambda: 1 / 0); Worker().start()",
                 "ZeroDivisionError")):
            self.assertIn(said, self.run_app(text, 1).stderr)

    def test_the_worker_ends_with_the_application(self):
        pid = self.run_app('''
            print(Worker().start()._process.pid, flush=True)
            os._exit(0)
            ''').stdout.split()[-1]
        self.until(lambda: not os.path.exists("/proc/%s/fd/0" % pid))

    def test_the_worker_ends_although_a_fork_of_the_application_lives(self):
        pid = self.run_app('''
            import warnings
            warnings.simplefilter("ignore", DeprecationWarning)  # of fork
            with open("log", "w") as log:  # so the worker holds no pipe of ours
                out = os.dup(1)
                for fd in 1, 2:
                    os.dup2(log.fileno(), fd)
            worker = Worker().start()
            if os.fork() == 0:
                os.close(out)
                while os.path.exists("tasks.py"):  # until the test ends
                    time.sleep(0.05)
                os._exit(0)
            assert tasks.once.delay().get(60) == os.getpid()
            os.write(out, b" %d" % worker._process.pid)
            os.kill(os.getpid(), 9)
            ''', -9).stdout.split()[-1]
        self.until(lambda: not os.path.exists("/proc/%s/fd/0" % pid))
