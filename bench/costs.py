#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measures Redis's CPU time for the life of a task with an option, in bulk, as
a multiple of a plain task's. The options take turns, and the medians count."""

import argparse
import pathlib
import statistics

from lives import CASES, Lives
from server import Server

OPTIONS = ('result_ttl', 'discard_results', 'stop_time', 'priority', 'unique',
           'batch', 'limit', 'parent')


def life_us(server: Server, name: str, n: int) -> float:
    """Returns the CPU time for one of n tasks of a case of lives.py."""
    last_s = 0.0

    def meter() -> float:
        nonlocal last_s
        cpu, before_s = server.info('cpu'), last_s
        last_s = float(cpu['used_cpu_user']) + float(cpu['used_cpu_sys'])
        return last_s - before_s

    lives = Lives(server.call, meter, CASES[name])
    lives.queue(n)
    lives.drain(n)
    return 1e6 * sum(lives.spent.values()) / n


def measure_us(
    library: pathlib.Path, names: list[str], n: int, turns: int
) -> dict[str, float]:
    """Returns the CPU time for a task of each case, in µs."""
    with Server(None) as server:
        server.call('FUNCTION', 'LOAD', library.read_bytes())
        rows = [
            [life_us(server, name, n) for name in names] for _ in range(turns)
        ]
    return dict(zip(names, map(statistics.median, zip(*rows))))


def measure(build: str, n: int = 10000, turns: int = 5) -> dict[str, float]:
    """Returns the ratio for each option in OPTIONS. n is a multiple of 1000."""
    us = measure_us(
        pathlib.Path(build, 'lua/library.lua'), ['plain', *OPTIONS], n, turns
    )
    return {name: us[name] / us['plain'] for name in OPTIONS}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        'library', type=pathlib.Path, help='what lua/join prints'
    )
    parser.add_argument(
        '--case',
        action='append',
        choices=CASES,
        help='default: the usual options',
    )
    parser.add_argument(
        '-n', type=int, default=10000, help='tasks, a multiple of 1000'
    )
    parser.add_argument('-r', '--turns', type=int, default=5)
    args = parser.parse_args()
    if args.n <= 0 or args.n % 1000 or args.turns < 1:
        parser.error(
            '-n must be a positive multiple of 1000, and -r at least 1'
        )
    us = measure_us(
        args.library, ['plain', *(args.case or OPTIONS)], args.n, args.turns
    )
    print(f'{"":16} {"µs":>7} {"of plain":>8}')
    for name, spent in us.items():
        print(f'{name:16} {spent:7.1f} {spent / us["plain"]:8.2f}')


if __name__ == '__main__':
    main()
