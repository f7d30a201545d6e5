# SPDX-License-Identifier: MIT
"""The loop of the drivers in Python. gaps_table.py has the protocol."""
import itertools
import json
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any


@dataclass
class Request:
    count: int
    function: str
    group: str
    arg: Any
    ids: list[str]

    def task(self, **more: object) -> dict[str, Any]:
        return {"function": self.function, "group_name": self.group,
                "args": [self.arg], **more}

    def with_ids(self) -> Iterator[dict[str, Any]]:
        return (self.task(id=f"order-{next(NUMBERS)}")
                for _ in range(self.count))

    def with_keys(self) -> Iterator[dict[str, Any]]:
        return (self.task(limits=[f"tokens/customer-{i}"])
                for i in range(self.count))


Calls = dict[str, Callable[[Request], Any]]
NUMBERS = itertools.count()
COSTS = {"limits": ["tokens"], "costs": {"tokens": 5}}


def drive(calls: Calls, functions: str,
          cpu_s: Callable[[], float] | None = None) -> None:
    print(json.dumps({"calls": list(calls), "functions": functions.split()}),
          flush=True)
    for line in sys.stdin:
        call, times, count, function, group = line.split()
        request = Request(int(count), function, group, json.loads(input()),
                          input().split())
        input("ready\n")
        before_s = cpu_s() if cpu_s else 0
        for _ in range(int(times)):
            got = calls[call](request)
        own = {"cpu_s": cpu_s() - before_s} if cpu_s else {}
        print(json.dumps({"got": got, **own}), flush=True)
