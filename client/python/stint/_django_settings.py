# SPDX-License-Identifier: MIT
"""Finds and reads Django's settings. As a program, it prints the Redis and the
groups of the setting TASKS for `stint worker --django`, which reads them in
client/cli/commands/fleet/worker_application.c. The worker starts it by its
name, also that of the previous release."""
from __future__ import annotations

import contextlib
import importlib
import json
import os
import pathlib
import re
import sys
from typing import Any

_VARIABLE = "DJANGO_SETTINGS_MODULE"


def find_settings() -> None:
    """Takes the name of the settings from manage.py, unless it is set."""
    with contextlib.suppress(OSError):
        found = re.search(r"""%s["']\s*,\s*["']([\w.]+)["']""" % _VARIABLE,
                          pathlib.Path("manage.py").read_text("utf-8"))
        if found:
            os.environ.setdefault(_VARIABLE, found[1])
    if not os.environ.get(_VARIABLE):
        raise RuntimeError("--django needs %s, or a manage.py that sets it in "
                           "the worker's directory" % _VARIABLE)


def backends_of_stint() -> list[dict[str, Any]]:
    """Returns the entries of TASKS that name Stint's backend."""
    settings = importlib.import_module("django.conf").settings
    return [entry for entry in getattr(settings, "TASKS", {}).values()
            if entry.get("BACKEND") == "stint.django.Backend"]


def _describe(wants_groups: bool) -> dict[str, Any]:
    find_settings()
    entries = backends_of_stint()
    if not entries:
        return {}
    queues = [name for entry in entries
              for name in entry.get("QUEUES") or ["default"]]
    return {"url": entries[0].get("OPTIONS", {}).get("url"),
            "groups": list(dict.fromkeys([*queues, "main"]))
            if wants_groups else []}


def _main() -> None:
    out = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # the settings may print
    try:
        answer = json.dumps(_describe("--no-groups" not in sys.argv))
    except Exception:  # the process that runs the tasks will say why
        print("stint: cannot read Django's settings, so the worker takes "
              "neither its groups nor its Redis from TASKS", file=sys.stderr)
        answer = "{}"
    with out:
        out.write(answer)


if __name__ == "__main__":
    _main()
