# SPDX-License-Identifier: MIT
"""Marks the generated files, so that reviews and statistics skip them."""
from collections.abc import Callable

from output import Output
from source import Source


def writer(outputs: list[Output]) -> Callable[[Source], str]:
    paths = sorted(output.path for output in outputs if output.region is None)
    return lambda _: ''.join(f'/{path} linguist-generated\n' for path in paths)
