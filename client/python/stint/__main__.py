# SPDX-License-Identifier: MIT
"""python3 -m stint [--django] MODULE... runs tasks for a worker."""
import sys

from ._client.declared_schedules import started_with
from ._runs.run import tag_log_records
from ._worker import import_tasks
from ._worker.process import flush_lines, run, tell

USAGE = """\
usage: python3 -m stint MODULE...
       python3 -m stint --django [MODULE...]

Runs the modules' @task functions for the worker that starts it:
    stint worker --python MODULE
    stint worker --django"""


def _load(modules: list[str], with_django: bool) -> None:
    if not with_django:
        import_tasks.load(modules)
        return
    from ._integrations.django_start import load  # it imports Django
    load(modules)


def main() -> None:
    modules = [word for word in sys.argv[1:] if word != "--django"]
    if len(sys.argv) == 1 or any(m.startswith("-") for m in modules):
        print(USAGE, file=sys.stderr)
        sys.exit(2)
    for name in modules:
        if name.endswith(".py") or "/" in name:
            print("stint: %s: pass the name of a module, as you would for "
                  "import" % name, file=sys.stderr)
            sys.exit(2)
    started_with.extend(sys.argv[1:])
    tag_log_records()
    flush_lines()
    try:
        _load(modules, "--django" in sys.argv)
    except Exception as e:
        tell(e)
        sys.exit(1)
    run()


main()
