# SPDX-License-Identifier: MIT
"""The command `stint`. It replaces itself by the program, so signals and exit
statuses are the program's own. This package stands beside `stint`, because
importing that would slow down every command."""
from __future__ import annotations

import os
import signal
import sys

_HERE = os.path.dirname(os.path.abspath(__file__))


def _own_program() -> str | None:
    """Returns the path of the program that came with this package."""
    path = os.path.join(_HERE, "bin", "stint")
    return path if os.path.exists(path) else None


def _other_program() -> str | None:
    """Returns the program in PATH that this command hides. Scripts do not
    count: they are launchers like this one, and would start each other."""
    for folder in os.get_exec_path():
        path = os.path.join(folder, "stint")
        try:
            with open(path, "rb") as f:
                if f.read(4) == b"\x7fELF" and os.access(path, os.X_OK):
                    return path
        except OSError:
            pass
    return None


def _absence() -> str:
    if sys.platform != "linux":
        return ("the program runs only on Linux, so only the client is "
                "installed.\nRun workers in a container, or on Windows in WSL "
                "2. See docs/install.md.")
    if os.path.exists("/etc/alpine-release"):
        return ("only the client is installed, not the program. On Alpine, "
                "install the wheel for musllinux. See docs/install.md.")
    try:
        with open(os.path.join(_HERE, "absent.txt")) as f:
            why = f.read().strip()
    except OSError:
        why = "this package was installed without building it"
    return ("only the client is installed, not the program: %s.\n"
            "Install the wheel for this platform. Or run ./deploy/packages in "
            "a checkout of Stint,\nand then `pip install --force-reinstall .` "
            "there. See docs/install.md." % why)


def environment() -> dict[str, str]:
    """Returns the variables with which a worker's Python starts as this one
    did. A sitecustomize may have taken its folder out of PYTHONPATH, as that of
    opentelemetry-instrument does before version 0.63."""
    env = dict(os.environ)
    file = getattr(sys.modules.get("sitecustomize"), "__file__", None)
    own, standard = os.path.dirname(file or ""), os.path.dirname(os.__file__)
    paths = [path for path in env.get("PYTHONPATH", "").split(os.pathsep)
             if path]
    if (file and own not in paths and standard in sys.path
            and own in sys.path[:sys.path.index(standard)]):
        env["PYTHONPATH"] = os.pathsep.join([own, *paths])
    return env


def main() -> int:
    program = _own_program() or _other_program()
    if program is None:
        print("stint:", _absence(), file=sys.stderr)
        return 127
    env = environment()
    env["STINT_PYTHON"] = env.get("STINT_PYTHON") or sys.executable
    # Tasks find `stint`, also if the environment is not activated.
    env["PATH"] = os.pathsep.join(
        [*os.get_exec_path(), os.path.dirname(program)])
    for ignored_by_python in signal.SIGPIPE, signal.SIGXFSZ:
        signal.signal(ignored_by_python, signal.SIG_DFL)
    try:
        os.execve(program, [program, *sys.argv[1:]], env)
    except OSError as e:
        print("stint: cannot run %s: %s" % (program, e.strerror),
              file=sys.stderr)
        return 126
