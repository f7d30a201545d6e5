# SPDX-License-Identifier: MIT
import json

from stint import task


@task(retry_failed=3, retry_delay=1)
def total(path):
    with open(path) as file:
        return sum(json.load(file))
