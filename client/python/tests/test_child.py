# SPDX-License-Identifier: MIT
"""Persistent children, driven over a socket as a worker does it."""
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest
from unittest import mock

from stint._worker.frames import BrokenFrame, Frames, frame
from test_vectors import load

# A shell starts a background job with SIGINT ignored. Children would
# inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)

TASKS = '''
import asyncio, os, signal, subprocess, sys, threading, time
import stint
from stint import task, current_run

@task
def add(a, b=0, *, times=1):
    return (a + b) * times

@task(name="named.task")
def other():
    return current_run().function

@task
def nothing():
    pass

@task
def echo(value):
    return value

@task
def fails(text):
    raise ValueError(text)

def deeper():
    raise KeyError("k")

@task
def chained():
    try:
        deeper()
    except KeyError as e:
        raise RuntimeError("outer") from e

@task
def odd_error():
    class Odd(Exception):
        def __str__(self):
            raise RuntimeError
    raise Odd

@task
def retry(after=0, text=""):
    raise stint.Retry(text, after=after)

@task
def no_retry():
    raise stint.NoRetry("broken for good")

@task
def leave(code):
    sys.exit(code)

@task
def die():
    os._exit(7)

@task
def deep():
    return deep()

@task
def unfit():
    return {1, 2}

@task
def large(n):
    return "x" * n

@task
def prints():
    print("no end of line", end="")
    print("to stderr", file=sys.stderr)

@task
def reports():
    from decimal import Decimal
    from fractions import Fraction
    class Mute:
        def __str__(self):
            raise ValueError
    for percent in (Decimal("12.5"), Fraction(25, 2), float("nan"), "50",
                    Decimal("sNaN"), 10 ** 400, [1]):
        current_run().progress(percent, Mute())

@task
def sees(sent):
    run = current_run()
    run.progress(50, "half")
    run.progress()
    run.log("a line\\0")
    return [run.id, run.run_id, run.fence, run.attempt, run.deadline,
            run.group_name, run.parents, run.task["extra"],
            30 >= run.time_left() > 29 - (time.monotonic() - sent),
            run.is_cancelled()]

def begun():
    os.write(2, b".")

@task
def sleeps():
    begun()
    time.sleep(3600)

@task
def stubborn():
    try:
        begun()
        time.sleep(3600)
    except Exception:
        return "no"
    finally:
        print("cleaned up")

@task
def gives_in():
    try:
        begun()
        threading.Event().wait(3600)
    except stint.Cancelled as e:
        return e.reason

@task
def child_process():
    begun()
    subprocess.run(["sleep", "3600"])

@task
def chatty():
    begun()
    while True:
        current_run().progress(1, "x" * 1000)

@task(cancel="poll")
def polls():
    begun()
    run = current_run()
    while not run.is_cancelled():
        time.sleep(0.01)
    return run.cancel_reason

@task
async def async_add(a, b):
    await asyncio.sleep(0)
    return a + b

@task
async def async_sleeps():
    begun()
    await asyncio.sleep(3600)

@task
async def async_fails():
    await asyncio.sleep(0)
    raise ValueError("async")

@task
def late():
    run = current_run()
    def after():
        while not os.path.exists("go"):
            time.sleep(0.01)
        run.progress(100)
        os.write(2, b".")
    threading.Thread(target=after).start()

@task
def closes():
    os.closerange(3, 256)

@task
def forks():
    if os.fork() == 0:
        return "of the child"
    os.wait()
    return "of the parent"

@task
def fork_exits():
    pid = os.fork()
    if pid == 0:
        sys.exit(5)
    return os.WEXITSTATUS(os.waitpid(pid, 0)[1])

@task
def fork_progress():
    pid = os.fork()
    if pid == 0:
        try:
            current_run().progress(1)
        except RuntimeError:
            os._exit(9)
        os._exit(0)
    return os.WEXITSTATUS(os.waitpid(pid, 0)[1])

@task
def interrupted():
    os.kill(os.getpid(), signal.SIGINT)
    time.sleep(3600)

@task
def environment():
    return ["STINT_CHILD_FD" in os.environ,
            subprocess.run(["sh", "-c", "ls /proc/self/fd | wc -l"],
                           capture_output=True, text=True).stdout.strip()]

@task
def leaves_thread():
    threading.Thread(target=time.sleep, args=(60,)).start()
'''


class Driver:
    """The worker's side."""

    def __init__(self, modules=("tasks",), files=None, program=None,
                 options=None):
        self.dir = tempfile.TemporaryDirectory()
        for name, text in (files or {"tasks.py": TASKS}).items():
            with open(os.path.join(self.dir.name, name), "w") as f:
                f.write(text)
        self.sock, other = socket.socketpair()
        env = dict(os.environ, STINT_CHILD_FD=str(other.fileno()))
        if options is not None:
            env["STINT_CHILD_OPTIONS"] = json.dumps(options)
        argv = program or [sys.executable, "-m", "stint", *modules]
        self.process = subprocess.Popen(
            argv, cwd=self.dir.name, env=env, pass_fds=[other.fileno()],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE)
        other.close()
        self.frames, self.waiting = Frames(), []
        self.sock.settimeout(120)

    def close(self):
        self.sock.close()
        if self.process.poll() is None:
            self.process.kill()
        self.process.communicate()
        self.dir.cleanup()

    def send(self, **o):
        data = json.dumps(o).encode()
        self.sock.sendall(struct.pack(">I", len(data)) + data)

    def get(self):
        """The next frame; None: the end."""
        while not self.waiting:
            data = self.sock.recv(65536)
            if not data:
                return None
            self.waiting += self.frames.feed(data)
        return self.waiting.pop(0)

    def run(self, function, *args, run="t@9", **vars):
        self.send(type="run", run=run, timeout=30, deadline=1795464170123,
                  task={"function": function, "args": args, "vars": vars,
                        "id": "t", "group_name": "main", "fence": 9,
                        "attempt": 2, "run_id": run, "extra": [1],
                        "parents": {"p": {"status": "COMPLETED"}}})

    def ask(self, function, *args, **vars):
        self.run(function, *args, **vars)
        return self.get()

    def end(self, timeout=120):
        """(exit status, stdout, stderr) of one that ends by itself."""
        out, err = self.process.communicate(timeout=timeout)
        return self.process.returncode, out.decode(), err.decode()


class FramesCase(unittest.TestCase):
    def test_vectors_whole_and_in_pieces(self):
        for v in load("frames.json"):
            for step in (1, 3, 1 << 30):
                with self.subTest(v["name"], step=step):
                    data, got, kind = bytes.fromhex(v["hex"]), [], None
                    frames = Frames()
                    try:
                        for i in range(0, len(data), step):
                            got += frames.feed(data[i:i + step])
                    except BrokenFrame as why:
                        got += why.before
                        kind = why.kind
                    self.assertEqual(got, v["frames"])
                    self.assertEqual(kind, v.get("error"))
                    if kind is None:
                        self.assertEqual(frames.rest.hex(), v.get("rest", ""))


class ChildCase(unittest.TestCase):
    def setUp(self):
        self.d = self.start()

    def start(self, **how):
        d = Driver(**how)
        self.addCleanup(d.close)
        hello = d.get()
        self.assertEqual(hello["type"], "hello")
        self.assertEqual(hello["protocol"], 1)
        self.hello = hello
        return d

    def assert_done(self, got, **more):
        self.assertEqual(got, dict({"type": "done", "run": "t@9"}, **more))

    def assert_failed(self, got, error, **more):
        got.pop("traceback", None)
        got.pop("error_class", None)
        self.assertEqual(
            got, dict({"type": "failed", "run": "t@9", "error": error}, **more))

    def assert_alive(self):
        self.assert_done(self.d.ask("add", 20, b=1, times=2), result=42)


class Running(ChildCase):
    def test_hello_names_the_functions(self):
        self.assertIn("add", self.hello["functions"])
        self.assertIn("named.task", self.hello["functions"])
        self.assertNotIn("other", self.hello["functions"])
        self.assertTrue(self.hello["name"].startswith("python 3."))

    def test_results(self):
        self.assert_done(self.d.ask("add", 1, 2), result=3)
        self.assert_done(self.d.ask("add", 1, b=2, times=3), result=9)
        self.assert_done(self.d.ask("named.task"), result="named.task")
        self.assert_done(self.d.ask("nothing"))
        self.assert_done(self.d.ask("async_add", 1, 2), result=3)
        for value in (0, False, "", [], {}, 0.1, {"a": [None, "ü\x1f"]}):
            self.assert_done(self.d.ask("echo", value), result=value)

    def test_what_json_cannot_hold_fails(self):
        self.assert_failed(self.d.ask("unfit"), "TypeError: the result holds a "
                           "set, which JSON cannot represent", retry="never")
        self.assert_done(self.d.ask("large", 300000), result="x" * 300000)
        self.assert_failed(self.d.ask("large", 2**26 - 1), "ValueError: the "
                           "result has 67108865 bytes of JSON, more than "
                           "67108864. Keep it in your own storage, and return "
                           "a reference to it",
                           retry="never")
        self.assert_alive()

    def test_errors(self):
        got = self.d.ask("fails", "it is broken")
        self.assertRegex(got["traceback"], r'(?s)\ATraceback \(most recent call'
                         r' last\):\n  File ".*tasks.py", line \d+, in fails\n'
                         r"[^\n]*\n(?:[ ^]*\n)?ValueError: it is broken\n\Z")
        self.assert_failed(got, "ValueError: it is broken")
        got = self.d.ask("chained")
        self.assertIn("KeyError: 'k'", got["traceback"])
        self.assertIn("in deeper", got["traceback"])
        self.assertNotIn("_worker/process.py", got["traceback"])
        self.assert_failed(got, "RuntimeError: outer")
        got = self.d.ask("async_fails")
        self.assertNotIn("asyncio", got["traceback"].replace(
            "await asyncio.sleep", ""))
        self.assertNotIn("_worker/process.py", got["traceback"])
        self.assert_failed(got, "ValueError: async")
        self.assert_failed(self.d.ask("odd_error"),
                           "Odd: (its text cannot be made)")
        got = self.d.ask("fails", "ü" * 600 + "\0")
        self.assertLessEqual(len(got["error"].encode()), 1000)
        self.assertTrue(self.d.ask("deep")["error"].startswith(
            "RecursionError: maximum recursion depth exceeded"))
        self.assert_alive()

    def test_wrong_arguments(self):
        got = self.d.ask("add")
        self.assertNotIn("traceback", got)
        self.assert_failed(got, "TypeError: add() missing 1 required "
                           "positional argument: 'a'")
        self.assert_failed(self.d.ask("wat"),
                           "there is no function wat here", unrun=True)

    def test_retry_advice(self):
        self.assert_failed(self.d.ask("retry"), "asked for another try",
                           retry="now")
        self.assert_failed(self.d.ask("retry", after=2.5, text="later"),
                           "later", retry=2.5)
        self.assert_failed(self.d.ask("retry", after=-1), "ValueError: after "
                           "must be a number of seconds >= 0, a span such as "
                           "5h, a time, or the header Retry-After")
        self.assert_failed(self.d.ask("no_retry"), "broken for good",
                           retry="never")

    def test_exits(self):
        self.assert_done(self.d.ask("leave", 0))
        self.assert_failed(self.d.ask("leave", 3), "exit status 3")
        self.assert_failed(self.d.ask("leave", 143), "exit status 143",
                           signal=15)
        self.assert_failed(self.d.ask("leave", "why"), "why")
        self.assert_alive()

    def test_output_is_there_before_done(self):
        self.d.ask("prints")
        self.assertEqual(os.read(self.d.process.stdout.fileno(), 100),
                         b"no end of line")
        self.assertEqual(os.read(self.d.process.stderr.fileno(), 100),
                         b"to stderr\n")

    def test_no_report_of_progress_fails_its_run(self):
        self.d.run("reports")
        for percent in 12.5, 12.5, None, None, None, None, None:
            got = self.d.get()
            self.assertEqual((got["type"], got.get("percent")),
                             ("progress", percent))
        self.assertEqual(self.d.get()["type"], "done")

    def test_a_run_sees_itself(self):
        self.d.run("sees", time.monotonic())
        self.assertEqual(self.d.get(), {"type": "progress", "run": "t@9",
                                        "percent": 50, "text": "half"})
        self.assertEqual(self.d.get(), {"type": "progress", "run": "t@9"})
        self.assertEqual(self.d.get(), {"type": "output", "run": "t@9",
                                        "text": "a line\ufffd\n"})
        self.assert_done(self.d.get(), result=[
            "t", "t@9", 9, 2, 1795464170.123, "main",
            {"p": {"status": "COMPLETED"}}, [1], True, False])

    def test_frames_that_come_while_a_run_waits_for_its_save(self):
        # Without an event loop, the run's own thread waits at the socket.
        self.d = self.start(files={"tasks.py": textwrap.dedent("""
            from stint import task, current_run

            @task
            def saves():
                return [current_run().save(n) for n in range(3)]
            """)})

        def send(*frames):  # in one piece, and without blanks, as a worker does
            self.d.sock.sendall(b"".join(
                frame(json.dumps(o, separators=(",", ":"))) for o in frames))

        def saves(n):
            self.assertEqual(self.d.get(),
                             {"type": "save", "run": "t@9", "state": n})

        run = {"type": "run", "run": "t@9", "steps": True, "task": {
            "id": "t", "function": "saves", "args": [], "vars": {}}}
        saved, ping = {"type": "saved", "run": "t@9", "n": 1}, {"type": "ping",
                                                                "n": 1}
        send(run)
        saves(0)
        send(saved)
        saves(1)
        send(dict(saved, run="old@1"), ping)
        self.assertEqual(self.d.get(), {"type": "pong", "n": 1})
        send(saved)
        saves(2)
        send(saved, {"type": "unknown"})
        self.assert_done(self.d.get(), result=[True] * 3)

        send(run)
        saves(0)
        send({"type": "cancel", "run": "t@9", "reason": "stopped"})
        while (got := self.d.get())["type"] == "save":
            pass
        self.assertNotIn(True, got.get("result", []))
        send(ping)
        self.assertEqual(self.d.get(), {"type": "pong", "n": 1})

    def test_no_progress_after_the_end(self):
        self.assert_done(self.d.ask("late"))
        os.mkdir(os.path.join(self.d.dir.name, "go"))
        self.assertEqual(os.read(self.d.process.stderr.fileno(), 1), b".")
        self.d.send(type="ping", n=1)
        self.assertEqual(self.d.get(), {"type": "pong", "n": 1})

    def test_pings_and_what_is_not_known(self):
        for n in range(3):
            self.d.send(type="ping", n=n, more=[])
            self.d.send(type="wat")
            self.assertEqual(self.d.get(), {"type": "pong", "n": n})
        self.assert_alive()

    def test_what_a_task_starts_has_nothing_of_ours(self):
        self.assert_done(self.d.ask("environment"), result=[False, "4"])

    def test_frames_in_pieces(self):
        data = json.dumps({"type": "ping", "n": "ü"}).encode()
        for byte in struct.pack(">I", len(data)) + data:
            self.d.sock.sendall(bytes([byte]))
        self.assertEqual(self.d.get(), {"type": "pong", "n": "ü"})


class Cancelling(ChildCase):
    def cancel(self, function, reason="timeout", wait=0.3):
        self.d.run(function)
        if wait:  # until the function has begun
            os.read(self.d.process.stderr.fileno(), 1)
        time.sleep(wait)
        self.d.send(type="cancel", run="t@9", reason=reason)
        got = self.d.get()
        while got["type"] == "progress":
            got = self.d.get()
        return got

    def test_a_sleep_ends(self):
        got = self.cancel("sleeps")
        self.assertIn("in sleeps", got["traceback"])
        self.assertNotIn("_worker/process.py", got["traceback"])
        self.assert_failed(got, "Cancelled: timeout")
        self.assert_alive()

    def test_except_exception_lets_it_pass_and_finally_runs(self):
        self.assert_failed(self.cancel("stubborn", "stopped"),
                           "Cancelled: stopped")
        self.assertEqual(os.read(self.d.process.stdout.fileno(), 100),
                         b"cleaned up\n")

    def test_a_task_may_say_how_it_ends(self):
        self.assert_done(self.cancel("gives_in", "shutdown"),
                         result="shutdown")

    def test_a_wait_for_a_process_ends(self):
        self.assert_failed(self.cancel("child_process"), "Cancelled: timeout")
        self.assert_alive()

    def test_no_frame_is_cut(self):
        for _ in range(5):
            self.assert_failed(self.cancel("chatty", wait=0.05),
                               "Cancelled: timeout")
        self.assert_alive()

    def test_who_polls_is_left_alone(self):
        self.assert_done(self.cancel("polls"), result="timeout")

    def test_async_tasks(self):
        got = self.cancel("async_sleeps")
        self.assertIn("in async_sleeps", got["traceback"])
        self.assert_failed(got, "Cancelled: timeout")
        self.assert_alive()

    def test_at_once(self):
        """Before the function is called, or after it has returned."""
        for function in ("sleeps", "async_sleeps"):
            self.assert_failed(self.cancel(function, wait=0),
                               "Cancelled: timeout")
        for _ in range(200):
            self.d.run("nothing")
            self.d.send(type="cancel", run="t@9", reason="stopped")
            self.assertIn(self.d.get()["type"], ("done", "failed"))
        self.assert_alive()

    def test_of_another_run(self):
        self.d.run("polls")
        self.d.send(type="cancel", run="t@8", reason="timeout")
        self.d.sock.settimeout(0.5)
        with self.assertRaises(socket.timeout):
            self.d.get()


class Ending(ChildCase):
    def assert_ends(self, status, err="", timeout=120):
        got = self.d.end(timeout)
        self.assertEqual(got[0], status, got)
        self.assertIn(err, got[2])

    def test_exit(self):
        self.d.send(type="exit")
        self.assert_ends(0)

    def test_exit_waits_for_the_run(self):
        self.d.run("add", 1, 2)
        self.d.send(type="exit")
        self.assert_done(self.d.get(), result=3)
        self.assert_ends(0)

    def test_exit_in_spite_of_threads(self):
        self.d.ask("leaves_thread")
        self.d.send(type="exit")
        self.assert_ends(0)

    def test_the_end_of_the_socket(self):
        self.d.sock.shutdown(socket.SHUT_WR)
        self.assert_ends(0)

    def test_the_end_of_the_socket_in_a_run(self):
        self.d.run("sleeps")
        time.sleep(0.3)
        self.d.sock.shutdown(socket.SHUT_WR)
        self.assert_ends(0)

    def test_a_crash(self):
        self.assertIsNone(self.d.ask("die"))
        self.assert_ends(7)

    def test_an_interrupt_ends_it_after_its_run(self):
        self.assert_failed(self.d.ask("interrupted"), "KeyboardInterrupt",
                           signal=2)
        self.assert_ends(130)

    def test_an_interrupt_without_a_run(self):
        self.d.process.send_signal(signal.SIGINT)
        self.assert_ends(130)

    def test_the_exit_of_a_signal_handler_completes_no_run(self):
        for parameters in "*_", "number, frame":
            d = self.start(files={"tasks.py": textwrap.dedent("""
                import signal, stint, sys
                signal.signal(signal.SIGTERM, lambda %s: sys.exit(0))
                @stint.task
                def f():
                    signal.raise_signal(signal.SIGTERM)
                """ % parameters)})
            d.send(type="run", run="t@1", timeout=60,
                   task={"function": "f", "args": [], "vars": {}, "id": "t"})
            got = d.get()
            self.assertEqual((got["type"], got["signal"]), ("failed", 15))

    def test_a_signal_that_does_not_wake_the_main_thread(self):
        """One that arrives just before the main thread waits acts alike."""
        module = textwrap.dedent("""
            import os, signal, stint, sys, threading, time
            signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
            def signals():
                at = "/proc/self/task/%%d/stat" %% os.getpid()
                while not (os.path.exists("go") and ") S " in open(at).read()):
                    time.sleep(0.05)
                signal.pthread_kill(threading.get_ident(), signal.%s)
            threading.Thread(target=signals, daemon=True).start()
            @stint.task
            %s f(): pass
            """)
        children = [
            (self.start(files={"tasks.py": module % (name, kind)},
                        options=options), 128 + getattr(signal, name))
            for name, kind, options in (("SIGINT", "def", {}),
                                        ("SIGINT", "async def", {}),
                                        ("SIGTERM", "def", {"threads": 2}),
                                        ("SIGTERM", "def", {"preload": True}))]
        for d, _ in children:
            os.mkdir(os.path.join(d.dir.name, "go"))
        for self.d, status in children:
            self.assert_ends(status)

    def test_broken_frames(self):
        for data, err in ((b"GET / HTTP/1.0\r\n\r\n", "bytes"),
                          (struct.pack(">I", 0), "has 0 bytes"),
                          (struct.pack(">I", 142606337), "has 142606337 bytes"),
                          (b"\0\0\0\2[]", "is not a JSON object"),
                          (b"\0\0\0\2{}", "has no type"),
                          (b"\0\0\0\3abc", "is not JSON"),
                          (b'\0\0\0\x0e{"type":"run"}', "lacks something")):
            with self.subTest(data):
                self.d = self.start()
                self.d.sock.sendall(data)
                self.assert_ends(1, err)

    def test_half_a_frame(self):
        self.d.sock.sendall(b"\0\0\1\0{")
        self.d.sock.shutdown(socket.SHUT_WR)
        self.assert_ends(1, "in the middle of a frame")

    def test_two_runs_at_once(self):
        self.d.run("sleeps")
        self.d.run("sleeps", run="u@1")
        self.assert_ends(1, "a second run before the first had ended")

    def test_a_task_that_closes_all(self):
        self.d.run("closes")
        self.assert_ends(1, "connection to the worker is lost")

    def test_forks(self):
        self.assert_done(self.d.ask("forks"), result="of the parent")
        self.assert_done(self.d.ask("fork_exits"), result=5)
        self.assert_done(self.d.ask("fork_progress"), result=9)
        self.assert_alive()


class Starting(unittest.TestCase):
    def start(self, **how):
        d = Driver(**how)
        self.addCleanup(d.close)
        return d

    def test_a_module_that_cannot_be_imported(self):
        d = self.start(files={"tasks.py": "import nowhere_at_all\n"})
        self.assertIsNone(d.get())
        status, _, err = d.end()
        self.assertEqual(status, 1)
        self.assertRegex(err, r'(?s)\ATraceback \(most recent call last\):\n'
                         r'  File "[^"]*tasks.py", line 1, in <module>\n'
                         r"    import nowhere_at_all\nModuleNotFoundError: No "
                         r"module named 'nowhere_at_all'\n\Z")

    def test_the_variable_for_step_options_is_refused(self):
        with mock.patch.dict(os.environ, STINT_STEP_OPTIONS="no"):
            d = self.start()
        self.assertIsNone(d.get())
        status, _, err = d.end()
        self.assertEqual(status, 1)
        self.assertIn("stint.configure(step_options=False)", err)

    def test_two_tasks_of_one_name(self):
        d = self.start(files={"tasks.py": textwrap.dedent('''
            from stint import task
            for _ in range(2):
                @task
                def f(): pass
            ''')})
        self.assertIsNone(d.get())
        self.assertIn("two tasks named f", d.end()[2])

    def test_a_program_of_its_own(self):
        d = self.start(program=[sys.executable, "prog.py"], files={
            "prog.py": "import stint\n@stint.task\ndef f(): return 1\n"
                       "stint.run()\n"})
        self.assertEqual(d.get()["functions"], ["f"])
        self.assertEqual(d.ask("f")["result"], 1)

    def test_without_a_worker(self):
        with tempfile.TemporaryDirectory() as at:
            with open(os.path.join(at, "tasks.py"), "w") as f:
                f.write("import stint\n@stint.task\ndef f(): pass\n")
            env = {k: v for k, v in os.environ.items()
                   if k != "STINT_CHILD_FD"}
            for argv, said in ((["tasks"], "tasks are: f"), ([], "usage"),
                               (["tasks.py"], "name of a module")):
                got = subprocess.run([sys.executable, "-m", "stint", *argv],
                                     cwd=at, env=env, capture_output=True,
                                     text=True)
                self.assertEqual(got.returncode, 2)
                self.assertIn(said, got.stderr)


if __name__ == "__main__":
    unittest.main()
