# SPDX-License-Identifier: MIT
"""A child that speaks worker/PROTOCOL.md by itself, for tests of the worker.

A task's first argument names one of the do_ functions. Runs of `shared` can
overlap, those of `alone` and `other` cannot. Files in the working directory
steer its start: `broken`, `loading`, and `hello.json` with more keys for hello.
It notes what happens in $NOTES. With `attach ARG...` it starts a worker."""
import contextlib
import fcntl
import json
import os
import socket
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

NOTES = os.environ["NOTES"]
ATTACHED = sys.argv[1:2] == ["attach"]
OPTIONS = json.loads(os.environ.get("STINT_CHILD_OPTIONS", "{}"))
# A program that needs some time to exit, because it has many small pages.
LARGE = """import mmap, time
pages = mmap.mmap(-1, 2 ** 29)
pages[::mmap.PAGESIZE] = bytes(2 ** 29 // mmap.PAGESIZE)
print(flush=True)
time.sleep(600)"""
lock = threading.Lock()


def note(*words):
    with open(NOTES, "a") as file:
        file.write(" ".join(map(str, words)) + "\n")


def send(**frame):
    data = json.dumps(frame).encode()
    with lock:
        sock.sendall(struct.pack(">I", len(data)) + data)


def receive():
    head, fds, _, _ = socket.recv_fds(sock, 4, 3, socket.MSG_WAITALL)
    if not head:
        return {"type": "exit"}, []
    size = struct.unpack(">I", head)[0]
    return json.loads(sock.recv(size, socket.MSG_WAITALL)), fds


def is_alive(pid):
    try:
        with open(f"/proc/{pid}/stat") as file:
            return file.read().rsplit(") ", 1)[1][0] not in "ZX"
    except OSError:
        return False


class Run:
    def __init__(self, frame):
        self.name, self.id = frame["run"], frame["task"]["id"]
        self.frame = frame
        self.cancelled = threading.Event()

    def do_pid(self):
        return {"result": os.getpid()}

    def do_tell(self):
        return {"result": {"options": OPTIONS, "argv": sys.argv[1:],
                           "directory": os.getcwd(), "nice": os.nice(0),
                           "concurrent": "concurrent" in self.frame,
                           "runs": len(self.frame.get("runs", []))}}

    def do_wait(self, gate):
        while not os.path.exists(gate) and not self.cancelled.wait(0.2):
            pass
        return {}

    def do_deaf(self, gate):
        while not os.path.exists(gate):
            time.sleep(0.05)
        return {}

    def do_spawn(self, how, then):
        """Starts an orphan that ignores SIGTERM, unless one is still there."""
        with open(NOTES) as file:
            for line in file:
                if line.startswith(f"program {self.id} "):
                    if is_alive(line.split()[2]):
                        note("overlap", self.id)
        env = dict(os.environ)
        if how == "named":
            env["STINT_RUN"] = self.name
        script = 'trap "" TERM; sleep 600 & echo program "$0" $! >>"$NOTES"'
        if ATTACHED:
            script = f"({script}; wait) & wait"
        program = subprocess.Popen(["sh", "-c", script, self.id], env=env,
                                   start_new_session=True)
        if not ATTACHED:
            program.wait()
        if then == "fail":
            return {"type": "failed", "error": "it gives up"}
        return self.do_wait(then)

    def do_beside_exit(self, then):
        """Answers while the program of another run frees its memory."""
        program = subprocess.Popen(
            [sys.executable, "-c", LARGE], stdout=subprocess.PIPE,
            env=dict(os.environ, STINT_RUN="another"))
        program.stdout.readline()
        note("program", self.id, program.pid)
        if then != "fail":
            self.do_wait(then)
        program.kill()
        while Path(f"/proc/{program.pid}/statm").read_text()[0] != "0":
            time.sleep(0.001)
        return self.do_fail(self.id)

    def do_locks(self, n_others):
        """Hands a lock to a large grandchild that ignores SIGTERM, and kills
        its parent at the cancel. The others slow down the worker's search."""
        others = [subprocess.Popen(["sleep", "600"]) for _ in range(n_others)]
        with open("lock", "w") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                note("overlap", self.id)
            program = subprocess.Popen(
                ["sh", "-c", 'trap "" TERM; "$@" & wait', "sh",
                 sys.executable, "-c", LARGE],
                stdout=subprocess.PIPE, pass_fds=[file.fileno()],
                env=dict(os.environ, STINT_RUN=self.name))
        program.stdout.readline()
        note("locked", self.id)
        self.cancelled.wait()
        for one in (program, *others):
            one.kill()
            one.wait()
        return {}

    def do_orphans(self, gate):
        """Leaves programs in the background, which end at once."""
        for _ in range(20):
            os.system('sleep 0.01 & echo orphan $! >>"$NOTES"')
        return self.do_wait(gate)

    def do_retire(self):
        send(type="retire", reason="it feels old")
        return {}

    def do_hang(self, mark):
        """Waits for its timeout, unless an earlier run has."""
        if not os.path.exists(mark):
            open(mark, "w").close()
            self.cancelled.wait()
        return {}

    def do_broken(self):
        send(type="retire", reason="its loop has died", broken=True)
        return self.do_wait("never")

    def do_linger(self, gate="."):
        self.do_deaf(gate)
        return {"type": "failed", "error": "a thread is left", "lingers": True}

    def do_draft(self, result, gate):
        send(type="done", run=self.name, result=result, draft=True)
        note("draft", self.id)
        self.do_deaf(gate)
        return {"result": "final"}

    def do_unrun(self, gate):
        if os.path.exists(gate):
            return {}
        return {"type": "failed", "error": "no driver yet", "unrun": True}

    def do_say(self, word, gate):
        os.write(1, f'{{"raw": "{word}"}}\n'.encode())
        os.write(2, f"stderr {word}\n".encode())
        send(type="output", run=self.name, text=f"frame {word} in ")
        self.do_wait(gate)
        send(type="output", run=self.name, text=f"two pieces\nlast {word}")
        return {}

    def do_fail(self, word):
        return {"type": "failed", "error": f"error {word}",
                "traceback": f"traceback {word}\n"}

    def do_large(self):
        return {"result": 2**64}

    def perform(self):
        task = self.frame.get("runs", [self.frame])[0]["task"]
        note("run", self.id, os.getpid())
        answer = getattr(self, "do_" + task["args"][0])(*task["args"][1:])
        for one in self.frame.get("runs", []):
            send(**{"type": "done", "run": one["run"], **answer})
        send(**{"type": "done", "run": self.name, **answer})


def be_template():
    """Returns in each fork, with its socket."""
    send(type="hello", protocol=1, forks=True)
    note("template", os.getpid())
    while True:
        frame, fds = receive()
        if frame["type"] == "exit":
            sys.exit()
        up, down = os.pipe()
        if (middle := os.fork()) == 0:
            if pid := os.fork():
                os.write(down, str(pid).encode())
                os._exit(0)
            os.setpgid(0, 0)
            sock.close()
            os.dup2(fds[1], 1)
            os.dup2(fds[2], 2)
            os.environ.update(frame["env"])
            return socket.socket(fileno=fds[0])
        os.waitpid(middle, 0)
        pid = int(os.read(up, 20))
        for fd in (up, down, *fds):
            os.close(fd)
        note("fork", pid)
        send(type="forked", pid=pid)


def serve():
    hello = {"functions": ["alone", "other", "shared"], "collect": True,
             "concurrent": ["shared"]}
    if os.path.exists("hello.json"):
        with open("hello.json") as file:
            hello.update(json.load(file))
    send(type="hello", protocol=1, **hello)
    runs = {}
    while (frame := receive()[0])["type"] != "exit":
        if frame["type"] == "run":
            run = runs[frame["run"]] = Run(frame)
            threading.Thread(target=run.perform, daemon=True).start()
        elif frame["type"] == "cancel" and frame["run"] in runs:
            note("cancel", runs[frame["run"]].id, frame["reason"])
            runs[frame["run"]].cancelled.set()
        elif frame["type"] == "ping":
            while runs and os.path.exists(f"blocked.{os.getpid()}"):
                time.sleep(0.05)
            send(type="pong", n=frame["n"])
        elif frame["type"] == "ready":
            note("ready", os.getpid())
    while os.path.exists("stopping"):
        time.sleep(0.05)
    if "LAST_WORDS" in os.environ:
        print(os.environ["LAST_WORDS"], flush=True)
    note("exit", os.getpid())


note("load", os.getpid())
while os.path.exists("loading"):
    time.sleep(0.05)
if os.path.exists("broken"):
    raise ImportError("no module named billing")
if ATTACHED:
    sock, theirs = socket.socketpair()
    worker = subprocess.Popen(
        [*sys.argv[2:], "--attach", str(theirs.fileno())],
        pass_fds=[theirs.fileno()], start_new_session=True)
    theirs.close()
    note("worker", worker.pid)
    # The worker may exit while a pong or a late answer is on its way.
    with contextlib.suppress(ConnectionError):
        serve()
    note("status", worker.wait())
else:
    sock = socket.socket(fileno=int(os.environ["STINT_CHILD_FD"]))
    if OPTIONS.get("preload"):
        sock = be_template()
    serve()
