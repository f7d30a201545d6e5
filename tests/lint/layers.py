#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The worker has layers (worker/state/worker.h). A file includes headers of its own
layer and of those below it only. Run: layers.py SOURCE."""
import pathlib
import re
import sys

# From the lowest to the highest. "worker.h": what all layers above it share.
LAYERS = ('run', 'worker.h', 'held', 'calls', 'decide', 'top')
SHARED = ('config', 'config_task', 'trouble', 'trusted', 'worker')


def rank(folder, stem):
    if folder in LAYERS:
        return LAYERS.index(folder)
    return LAYERS.index('worker.h' if stem in SHARED else 'top')


def main():
    worker = pathlib.Path(sys.argv[1]) / 'worker'
    headers = {}
    for path in worker.rglob('*.h'):
        name = path.relative_to(worker).as_posix()
        # run/ is in the include path: its headers are named without it.
        headers[name.removeprefix('run/')] = rank(path.parent.name, path.stem)
    bad = n = 0
    for path in sorted(worker.rglob('*.[ch]')):
        own = rank(path.parent.name, path.stem)
        for name in re.findall(r'^#include "([^"]+)"', path.read_text(), re.M):
            n += name in headers
            if headers.get(name, 0) > own:
                print(f'{path.relative_to(sys.argv[1])} is below {name}')
                bad += 1
    assert n > 100, 'where are the includes?'
    print(f'{n} includes of the worker: {bad} point upwards')
    return bad > 0


if __name__ == '__main__':
    sys.exit(main())
