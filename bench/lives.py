# SPDX-License-Identifier: MIT
"""Takes tasks through their lives by bare calls of the scripts, and measures
what that costs Redis. bench/instructions and bench/costs.py bring the meter."""

import dataclasses
import random
import uuid
from collections.abc import Callable
from typing import Any

BASE = '{stint:main}'
WORKER = 'host-12345-0a1b2c3d'
NOW_MS = 1800000000123
CELERY = 'retry=-1 delay=0 crashes=-1'  # the rules of a task of Celery
VERBS = ('queue_task', 'assign', 'start', 'report', 'settle', 'save_state',
         'offer', 'declare_functions', 'set_limit',
         'join_batch')  # all that Lives calls


@dataclasses.dataclass(frozen=True)
class Case:
    """In `rules`, {i} is the number of the task, {key} the same modulo 100, and
    {parent} the id of the task's parent."""

    rules: str = ''
    start: str = '+0'  # may have {i}, too
    stop: str = ''
    step: int = 250  # how many tasks a call has
    n_functions: int = 1  # the tasks take turns among these
    n_children: int = 0  # each parent is followed by so many children
    is_handed: bool = False  # the worker offers its slot before each task
    saves: bool = False  # each run saves a state, which counts as its report
    # The options of the functions. With None, no worker has declared them.
    declared: str | None = ''
    is_first: bool = False  # the tasks are queued before that declaration
    is_late: bool = False  # the runs begin 20 to 29 ms after their assignment
    prefetches: bool = False  # each task needs `start`, which counts as assign


CASES = {
    'plain': Case(),
    'undeclared': Case(declared=None),
    'inherited': Case(declared='retry=3'),
    'first': Case('retry=3', declared='retry=3', is_first=True),
    'first_inherited': Case(declared='retry=3', is_first=True),
    'late': Case('retry=3', is_late=True),
    'prefetched': Case('retry=3', prefetches=True),
    'ten': Case('retry=3', n_functions=10, step=100),
    'retry_failed': Case('retry=3'),
    'result_ttl': Case('ttl=7200000'),
    'discard_results': Case('discard=1'),
    'stop_time': Case(stop='+3600000'),
    'priority': Case('level=5'),
    # Clients and workers put fewer of the dearer tasks into a call.
    'unique': Case('unique=order-{i}', step=100),
    'batch': Case('batch=import'),
    'limit': Case('limit=api/customer-{key}', step=40),
    'parent': Case('after=main/{parent}', n_children=1, step=200),
    'shared_parent': Case('after=main/{parent}', n_children=99, step=100),
    'unlike': Case(n_functions=2),
    'own_start': Case(start='-{i}'),
    'unlike_retry': Case('retry=3', n_functions=2, step=100),
    'lone': Case(step=1),
    'lone_retry': Case('retry=3', step=1),
    'lone_limit': Case('retry=3 limit=api/customer-{i}', step=1),
    'lone_unique': Case('retry=3 unique=order-{i}', step=1),
    'handed': Case(step=1, is_handed=True),
    'handed_retry': Case('retry=3', step=1, is_handed=True),
    'handed_limit': Case(
        'retry=3 limit=api/customer-{key}', step=1, is_handed=True
    ),
    'celery': Case(CELERY, step=10, saves=True),
    'lone_celery': Case(CELERY, step=1, saves=True),
    'handed_celery': Case(CELERY, step=1, saves=True, is_handed=True),
}


class Lives:
    """`call` sends a command to Redis. `meter` returns what Redis has spent
    since the meter was last read."""

    def __init__(
        self, call: Callable[..., Any], meter: Callable[[], float], case: Case
    ) -> None:
        self.call, self.meter, self.case = call, meter, case
        self.functions = [f'noop{k or ""}' for k in range(case.n_functions)]
        self.now_ms, self.bits = NOW_MS, random.Random(1).getrandbits
        self.spent = {'queue_task': 0.0, 'assign': 0.0, 'report': 0.0}
        self.column = ''  # the entry of `spent` that gets the next reading
        self.n_ended = 0
        call('FLUSHALL', 'SYNC')
        call('ZADD', BASE + ':workers', 2 * NOW_MS, WORKER)
        self.header = '0i'
        if not case.is_first:
            self.declare()
        if 'limit=' in case.rules:
            self.verb('set_limit', 'api', 'running', 5)
        if 'batch=' in case.rules:
            self.header = (
                '0i 1' + self.verb('join_batch', 'main', 0, case.rules)[1][1:]
            )
        if case.is_handed:
            self.verb('offer', WORKER, -1, *self.functions)

    def declare(self) -> None:
        declared = self.case.declared
        for function in self.functions if declared is not None else ():
            self.verb('declare_functions', 'w0 0', function, declared)

    def verb(self, name: str, *words: object) -> list[str]:
        self.now_ms += 1
        return self.call(
            'FCALL', 'stint_' + name, 1, BASE, 1, self.now_ms, *words
        )

    def metered(self, column: str, name: str, *words: object) -> list[str]:
        if column != self.column:
            self.read_meter()
            self.column = column
        return self.verb(name, *words)

    def read_meter(self) -> None:
        amount = self.meter()
        if self.column:
            self.spent[self.column] += amount
        self.column = ''

    def queue(self, n: int) -> None:
        case, parent = self.case, ''
        words: list[object] = []
        for i in range(n):
            task = str(uuid.UUID(int=NOW_MS << 80 | i << 62 | self.bits(62)))
            rules = case.rules.format(i=i, key=i % 100, parent=parent)
            if case.n_children and i % (case.n_children + 1) == 0:
                parent, rules = task, ''
            function = self.functions[i % case.n_functions]
            batch = ',"batch":"import"' if 'batch=' in rules else ''
            words += [
                task,
                function,
                case.start.format(i=i),
                case.stop,
                rules,
                '%s {"args":["%096d"]%s}' % (function, i, batch),
            ]
            if len(words) == 6 * case.step:
                reply = self.metered(
                    'queue_task', 'queue_task', self.header, *words
                )
                assert len(reply) == 1, reply
                words = []
                if case.is_handed:
                    handed = self.call('ZPOPMIN', f'{BASE}:signal:{WORKER}')[0]
                    self.report(f'{WORKER} {-i - 2}', handed.split('\n'))
        self.read_meter()
        if case.is_first:
            self.declare()

    def report(self, worker: str, tasks: list[str]) -> None:
        """`tasks` has the id, the record and the payload of each task."""
        words = []
        for task, record, payload in zip(tasks[::3], tasks[1::3], tasks[2::3]):
            ticket = ' '.join(record.split()[1:3])
            if self.case.saves:
                self.metered('report', 'save_state', task, ticket, 1,
                             '{"state":{"started":"%s"}}' % task)
            late = f' ~{20 + 30 * len(words) // len(tasks) // 4}'
            words += [task, ticket, f'COMPLETED{late * self.case.is_late} '
                      f'@{payload.split()[0]}', '']
        if self.case.prefetches:
            self.metered('assign', 'start', worker, *(
                word for task, ticket in zip(words[::4], words[1::4])
                for word in (task, ticket + ' @noop')))
        verdicts = self.metered('report', 'report', worker, *words)[1:]
        assert verdicts[: len(tasks) // 3] == ['OK'] * (len(tasks) // 3), (
            verdicts
        )
        self.n_ended += len(tasks) // 3
        has_more = verdicts[-1] == 'MORE'
        while has_more:
            has_more = self.metered('report', 'settle', 100)[2] == '1'

    def drain(self, n: int) -> None:
        """Like a worker with room for `step` tasks, this asks until it is full
        or nothing is left, and then reports."""
        while self.n_ended < n:
            tasks: list[str] = []
            has_more = True
            while has_more and len(tasks) < 3 * self.case.step:
                room = self.case.step - len(tasks) // 3
                reply = self.metered(
                    'assign',
                    'assign',
                    WORKER,
                    '%016x' % self.bits(64),
                    *((0, room) if self.case.prefetches else (room, 0)),
                    *self.functions,
                )
                tasks += reply[3:]
                has_more = reply[2] == '1' or 0 < int(reply[1]) <= self.now_ms
            assert tasks, 'tasks are left, but the worker gets none'
            self.report(WORKER, tasks)
        self.read_meter()
