# SPDX-License-Identifier: MIT
"""The Celery application of the tests. $BROKER names its Redis, and $SETTINGS
has more settings as Python. Tasks and signals leave notes in that Redis."""
import contextlib
import json
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import billiard
import redis
from celery import Celery, bootsteps, signals
from celery.exceptions import Ignore, Reject, SoftTimeLimitExceeded
from celery.schedules import crontab, solar  # noqa: F401
from celery.utils.log import get_task_logger
from kombu import Exchange, Queue
from kombu.common import Broadcast

import stint

URL = os.environ["BROKER"]
app = Celery("shop", broker=URL, backend=URL)
app.conf.broker_transport = "stint.celery:Transport"
app.conf.task_queues = [
    Queue("celery"), Queue("mail:eu"), Broadcast("everyone"),
    Queue("feeds", Exchange("topics", "topic"), routing_key="feed.#")]
app.conf.update(eval(os.environ.get("SETTINGS", "{}")))
notes = redis.Redis.from_url(URL)


def _define(n):
    @app.task(name="shop.department.tasks.number_%d" % n, shared=False)
    def number():
        return n


for _n in range(int(os.environ.get("MORE_TASKS", "0"))):
    _define(_n)


def note(key, value=1):
    return notes.rpush("note:%s" % key, json.dumps(value))


def noted(key):
    return [json.loads(one) for one in notes.lrange("note:%s" % key, 0, -1)]


def _listen(name):
    def receive(sender=None, task_id=None, request=None, **_):
        note(task_id or request.id if name.startswith("task") else "signals",
             name if name.startswith("task") else [name, os.getpid()])

    getattr(signals, name).connect(receive, weak=False)


for _name in ("celeryd_init celeryd_after_setup worker_init worker_ready "
              "worker_process_init worker_process_shutdown worker_shutdown "
              "worker_before_create_process worker_shutting_down "
              "heartbeat_sent "
              "task_received task_prerun task_postrun task_failure task_retry "
              "task_revoked").split():
    _listen(_name)


if "NO_MEMFD" in os.environ:  # as in the Python of conda
    vars(os).pop("memfd_create", None)


@signals.celeryd_after_setup.connect
def _add_a_queue(instance, **_):
    if "OWN_QUEUE" in os.environ:
        instance.app.amqp.queues.select_add(os.environ["OWN_QUEUE"])


class Connects(bootsteps.Step):
    def __init__(self, parent, **options):
        signals.task_prerun.connect(self.receive)

    def receive(self, task, **_):
        task.request.has_seen_the_step = True


app.steps["worker"].add(Connects)


@app.task(name="sees_the_step", bind=True)
def sees_the_step(self):
    return self.request.has_seen_the_step


@app.task(name="noise")
def noise(n_bytes):
    return os.urandom(n_bytes).hex()


@app.task(name="length")
def length(texts):
    return sum(map(len, texts))


@app.task(name="leaves_threads", time_limit=1)
def leaves_threads(joins):
    note("pids", os.getpid())
    threading.Thread(target=time.sleep, args=[999], daemon=True).start()
    if joins:
        with ThreadPoolExecutor() as pool:
            pool.submit(time.sleep, 999).result()
    time.sleep(999)


@app.task(name="add")
def add(a, b=0):
    return a + b


@app.task(name="shows <it>")
def shows(*args, **kwargs):
    return repr((args, kwargs))


@app.task(name="total")
def total(numbers):
    return sum(numbers)


@app.task(name="marks")
def marks(key, value=1):
    note(key, value)


@app.task(name="talks")
def talks():
    print("printed")
    get_task_logger(__name__).warning("logged")


@app.task(name="fails_once", bind=True)
def fails_once(self):
    if note("runs." + self.request.id) == 1:
        raise KeyError("no such user")
    return "mended"


@app.task(name="fails")
def fails():
    raise OSError("down")


@app.task(name="flaky", bind=True, autoretry_for=(OSError,), max_retries=2,
          default_retry_delay=0)
def flaky(self, needs):
    if self.request.retries < needs:
        raise OSError("try %d" % self.request.retries)
    return self.request.retries


@app.task(name="retries", bind=True)
def retries(self, n, **how):
    if n:
        raise self.retry(args=[n - 1], **how)
    return self.request.delivery_info["routing_key"]


@app.task(name="replaced", bind=True)
def replaced(self):
    raise self.replace(add.s(1, 2))


@app.task(name="hands_on", bind=True)
def hands_on(self, signature):
    note("runs." + self.request.id)
    raise self.replace(app.signature(signature))


@app.task(name="charges", bind=True)
def charges(self, key, *_, moves=False):
    if moves and not self.request.retries:
        raise self.retry(queue="mail:eu", countdown=0)
    if not noted("up." + key):
        raise OSError("down")
    return note("charged." + key)


@app.task(name="evaluates")
def evaluates(text):
    return eval(text)


@app.task(name="ignores")
def ignores():
    raise Ignore


@app.task(name="rejects", bind=True, acks_late=True)
def rejects(self):
    if not self.request.delivery_info["redelivered"]:
        raise Reject(requeue=True)
    return "again"


def _hold(id, gate):
    note("runs." + id)
    while not noted(gate):
        time.sleep(0.05)
    return len(noted("runs." + id))


@app.task(name="holds", bind=True)
def holds(self, gate="never"):
    return _hold(self.request.id, gate)


@app.task(name="holds_late", bind=True, acks_late=True)
def holds_late(self, gate):
    return _hold(self.request.id, gate)


@app.task(name="holds_and_retries", bind=True)
def holds_and_retries(self, gate):
    if _hold(self.request.id, gate) == 1:
        raise self.retry(countdown=0)
    return self.request.retries


@app.task(name="tidies", soft_time_limit=0.5)
def tidies():
    try:
        time.sleep(999)
    except SoftTimeLimitExceeded:
        return "tidied"


def _swallow(task, then):
    try:
        _hold(task.request.id, "never")
    except BaseException:
        if then == "retry":
            raise task.retry(countdown=0, queue="feeds") from None
        if then == "raise":
            raise OSError from None


class Swallowing(app.Task):
    def __call__(self, then):
        _swallow(self, then)


swallows = app.task(name="swallows", bind=True)(_swallow)


@app.task(name="swallows_around", base=Swallowing)
def swallows_around(then):
    pass


@app.task(name="swallows_long", bind=True, time_limit=1)
def swallows_long(self):
    note("runs." + self.request.id)
    for _ in range(30):
        with contextlib.suppress(BaseException):
            time.sleep(60)
    note("ends." + self.request.id)


class SlowToFail(app.Task):
    def on_failure(self, _error, task_id, *_):
        note("handler." + task_id, "begins")
        time.sleep(4)  # longer than the limit and Stint's timeout
        note("handler." + task_id, "ends")


@app.task(name="slow_to_fail", base=SlowToFail, time_limit=1)
def slow_to_fail():
    time.sleep(999)


@app.task(name="fails_and_crashes", bind=True)
def fails_and_crashes(self):
    """Its process dies when the run has saved that the task has failed."""
    note("runs." + self.request.id)
    run = stint.current_run()
    save = run.save
    run.save = lambda state: save(state) and os.kill(os.getpid(),
                                                     signal.SIGKILL)
    raise OSError("down")


@app.task(name="deaf", bind=True, time_limit=1)
def deaf(self):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGURG])
    time.sleep(999)


@app.task(name="stubborn", bind=True, track_started=True)
def stubborn(self):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGURG])
    note("runs." + self.request.id)
    time.sleep(999)


@app.task(name="crashes", bind=True)
def crashes(self):
    note("runs." + self.request.id)
    os.kill(os.getpid(), signal.SIGKILL)


@app.task(name="crashes_late", bind=True, acks_late=True,
          reject_on_worker_lost=True)
def crashes_late(self, times):
    if note("runs." + self.request.id) <= times:
        os.kill(os.getpid(), signal.SIGKILL)
    return self.request.delivery_info["redelivered"]


@app.task(name="rated", rate_limit="1/h")
def rated():
    return "ran"


@app.task(name="once", stint={"unique": True})
def once(key):
    return key


@app.task(name="process")
def process():
    return billiard.current_process().index, billiard.current_process().name


@app.task(name="time_left")
def time_left():
    return stint.current_run().time_left()
