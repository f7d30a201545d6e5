# SPDX-License-Identifier: MIT
"""python3 -m stint MODULE... runs the modules' tasks for a worker."""
import importlib
import sys
import traceback

from ._child import run
from ._run import tag_log_records


def _tell(e: BaseException) -> None:
    """Prints the traceback without the frames of import: the worker keeps only
    a few lines as evidence."""
    lines = traceback.TracebackException.from_exception(e)
    lines.stack = traceback.StackSummary.from_list(
        [at for at in lines.stack
         if not at.filename.startswith("<frozen")
         and at.filename not in (__file__, importlib.__file__)])
    print("".join(lines.format()), end="", file=sys.stderr)


def main() -> None:
    modules = sys.argv[1:]
    if not modules or any(m.startswith("-") for m in modules):
        print("usage: python3 -m stint MODULE...\n\n"
              "Runs the modules' @task functions for the worker that starts it:"
              "\n    stint worker --python MODULE",
              file=sys.stderr)
        sys.exit(2)
    tag_log_records()
    for name in modules:
        if name.endswith(".py") or "/" in name:
            print("stint: %s: the name of a module is wanted, as for import"
                  % name, file=sys.stderr)
            sys.exit(2)
        try:
            importlib.import_module(name)
        except Exception as e:
            _tell(e)
            sys.exit(1)
    run()


main()
