# SPDX-License-Identifier: MIT
"""What the tests of workflows within stint.testing() share: a workflow whose
body each test gives, some steps and children, and the base class."""
import contextlib
import inspect
import unittest
from unittest import mock

import stint
from stint import current_run, task

done = []  # what steps and children have done
body = mock.Mock()
broken = set()  # the items for which `double` fails


def note(what):
    done.append(what)
    return what


def fail(text="boom"):
    note(text)
    raise OSError(text)


@task(retry_delay=10)
def flow(*args):
    return body(current_run(), *args)


@task(retry_delay=10)
async def aflow(*args):
    return await body(current_run(), *args)


@task
def double(x):
    if note(x) in broken:
        raise ValueError("not %s" % x)
    return x * 2


@task
def nested(x):
    run = current_run()
    run.step("first", note, "first")
    return run.step("second", double, x)


class Case(unittest.TestCase):
    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.t = stack.enter_context(stint.testing())
        self.client, self.start = self.t.client, self.t.now
        done.clear()
        broken.clear()

    def queue(self, fn, *args, **options):
        body.side_effect = lambda *given: fn(*given)
        kind = aflow if inspect.iscoroutinefunction(fn) else flow
        return kind.options(**options).delay(*args)

    def failure(self, job):
        with self.assertRaises(stint.TaskFailed) as caught:
            job.get()
        return caught.exception

    def steps(self, job, *keys):
        return [" ".join(str(step[key]) for key in keys or ("name", "status"))
                for step in self.client.task_steps(job.id)]

    def runs(self, job):
        return self.client.task_status(job.id, runs=True)["runs"][::-1]

    def output(self, job):
        return "".join(run["output"] or "" for run in self.runs(job))

    def passed(self):
        return (self.t.now - self.start).total_seconds()
