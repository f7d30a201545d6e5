# SPDX-License-Identifier: MIT
"""Builds the package for pip. In a checkout on Linux, scikit-build-core builds
the program into the wheel and auditwheel names its platform. If that is not
possible, setuptools builds the client alone, with a note that says why.

A copy of this folder is built, so the folder may belong to somebody else, and
nothing is left in it. docs/install.md explains STINT_BUILD_PROGRAM and
STINT_BUILD_DIR.
"""
from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
IS_CHECKOUT = (HERE / "tests").is_dir() and (ROOT / "lua" / "join").exists()
PROGRAM_TOOLS = ["scikit-build-core>=0.11", "auditwheel>=6.4", "patchelf"]


def _wanted() -> str:
    wanted = os.environ.get("STINT_BUILD_PROGRAM") or "auto"
    if wanted not in ("auto", "yes", "no"):
        sys.exit("STINT_BUILD_PROGRAM must be auto, yes or no")
    return wanted


def _obstacle() -> str:
    """Returns why the program is not built, or "" if it is."""
    if _wanted() == "no":
        return "this package was built as the client alone"
    if sys.platform != "linux":
        return "it runs only on Linux"
    if not IS_CHECKOUT or not (ROOT / "cmake" / "missing").exists():
        return "this package was built without the program's source"
    return subprocess.check_output(["sh", ROOT / "cmake" / "missing"],
                                   text=True).strip()


def _library_make(package: Path) -> None:
    """Writes the Lua files into the package, if this is a checkout."""
    if not IS_CHECKOUT:
        return
    if shutil.which("sh") is None:
        sys.exit("stint: installing from source needs sh in PATH, such as that "
                 "of Git for Windows. Or install the wheel that ends in -any.")
    for name in "library", "testing":
        with open(package / (name + ".lua"), "wb") as f:
            subprocess.run(["sh", (ROOT / "lua" / "join").as_posix(), name],
                           stdout=f, check=True)


def _manual_copy(folder: Path) -> None:
    for entry in (ROOT / "docs" / "manual.txt").read_text().split():
        (folder / entry).parent.mkdir(parents=True, exist_ok=True)
        if (ROOT / entry).is_dir():
            shutil.copytree(ROOT / entry, folder / entry, ignore=(
                shutil.ignore_patterns("__pycache__", "node_modules")))
        else:
            shutil.copy(ROOT / entry, folder / entry)


@contextlib.contextmanager
def _copied() -> Iterator[Path]:
    """Changes into a copy of this folder."""
    before = os.getcwd()
    with tempfile.TemporaryDirectory() as tmp:
        copy = Path(tmp, "stint")
        shutil.copytree(HERE, copy, ignore=shutil.ignore_patterns(
            "__pycache__", "*.egg-info", "build", "dist", "tests"))
        for folder in copy, copy / "stint", copy / "stint_program":
            folder.chmod(0o755)
        _library_make(copy / "stint")
        if IS_CHECKOUT:
            shutil.copy(ROOT / "LICENSE", copy)
            _manual_copy(copy / "stint" / "manual")
        os.chdir(copy)
        try:
            yield copy
        finally:
            os.chdir(before)


def _licences_declare(project: Path) -> None:
    """The program brings libraries that have other licences than Stint."""
    licences = (ROOT / "cmake" / "bundle" / "license.spdx").read_text().strip()
    project.write_text(project.read_text().replace(
        'license = "MIT"', 'license = "%s"' % licences))


def _wheel_with_program(directory: str, settings: dict[str, Any]) -> str:
    from scikit_build_core import build

    tree = os.environ.get("STINT_BUILD_DIR")
    # Unless it is set, make uses one core.
    os.environ.setdefault("CMAKE_BUILD_PARALLEL_LEVEL",
                          str(os.cpu_count() or 1))
    with _copied() as copy:
        (copy / "pyproject.toml").chmod(0o644)
        _licences_declare(copy / "pyproject.toml")
        plain = build.build_wheel(str(copy / "plain"), {
            "cmake.source-dir": str(ROOT),
            "build-dir": str(ROOT / tree) if tree else "", **settings})
        with zipfile.ZipFile(copy / "plain" / plain) as archive:
            # auditwheel would add this host's libraries a second time.
            own = ["--exclude=" + os.path.basename(name)
                   for name in archive.namelist() if "/lib/lib" in name]
        subprocess.run([sys.executable, "-m", "auditwheel", "repair", *own,
                        "-w", copy / "repaired", copy / "plain" / plain],
                       check=True)
        [wheel] = (copy / "repaired").iterdir()
        shutil.copy(wheel, directory)
        return wheel.name


def _wheel_of_client(directory: str, settings: dict[str, Any], why: str) -> str:
    from setuptools import build_meta

    if _wanted() == "yes":
        sys.exit("stint: the program cannot be built: " + why)
    print("stint: building the client without the program:", why,
          file=sys.stderr)
    with _copied() as copy:
        (copy / "stint_program" / "absent.txt").write_text(why + "\n")
        return str(build_meta.build_wheel(directory, settings))


def get_requires_for_build_wheel(
        config_settings: dict[str, Any] | None = None) -> list[str]:
    return [] if _obstacle() else PROGRAM_TOOLS


def build_wheel(directory: str, config_settings: dict[str, Any] | None = None,
                metadata_directory: str | None = None) -> str:
    directory = os.path.abspath(directory)
    os.makedirs(directory, exist_ok=True)
    why = _obstacle()
    if not why:
        try:
            return _wheel_with_program(directory, config_settings or {})
        except ImportError as e:  # pip install --no-build-isolation
            why = "this was missing to build it: %s" % e.name
        except (SystemExit, subprocess.CalledProcessError):
            why = "its build failed (`pip install -v` shows why)"
    return _wheel_of_client(directory, config_settings or {}, why)


def build_sdist(directory: str,
                config_settings: dict[str, Any] | None = None) -> str:
    from setuptools import build_meta

    directory = os.path.abspath(directory)
    with _copied():
        return str(build_meta.build_sdist(directory, config_settings))


def build_editable(directory: str,
                   config_settings: dict[str, Any] | None = None,
                   metadata_directory: str | None = None) -> str:
    """For pip install -e: the folder itself gets the Lua files, and no
    program."""
    from setuptools import build_meta

    directory = os.path.abspath(directory)
    _library_make(HERE / "stint")
    os.chdir(HERE)
    return str(build_meta.build_editable(directory, config_settings))
