# SPDX-License-Identifier: MIT
import json

from rq import cron


def total(path):
    with open(path) as file:
        return sum(json.load(file))


cron.register(total, "default", args=["sales.json"], cron="0 3 * * *")
