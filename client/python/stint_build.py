# SPDX-License-Identifier: MIT
"""Builds the package for pip, by setuptools. A copy of the folder is built, so
the folder may belong to somebody else, and nothing is left in it. In a checkout
the functions for Redis are joined from lua/; elsewhere they are there already.
"""
import contextlib
import os
import shutil
import subprocess
import tempfile

from setuptools import build_meta

HERE = os.path.dirname(os.path.abspath(__file__))


def library_make(package):
    """Writes the Lua files into PACKAGE, if this is a checkout."""
    join = os.path.join(HERE, "..", "..", "lua", "join")
    if os.path.isdir(os.path.join(HERE, "tests")) and os.path.exists(join):
        for name in "library", "testing":
            with open(os.path.join(package, name + ".lua"), "wb") as f:
                subprocess.run(["sh", join, name], stdout=f, check=True)


@contextlib.contextmanager
def copied():
    before = os.getcwd()
    with tempfile.TemporaryDirectory() as tmp:
        copy = os.path.join(tmp, "stint")
        shutil.copytree(HERE, copy, ignore=shutil.ignore_patterns(
            "__pycache__", "*.egg-info", "build", "dist", "tests"))
        for folder in copy, os.path.join(copy, "stint"):
            os.chmod(folder, 0o755)
        library_make(os.path.join(copy, "stint"))
        os.chdir(copy)
        try:
            yield
        finally:
            os.chdir(before)


def build_wheel(directory, config_settings=None, metadata_directory=None):
    directory = os.path.abspath(directory)
    with copied():
        return build_meta.build_wheel(directory, config_settings)


def build_sdist(directory, config_settings=None):
    directory = os.path.abspath(directory)
    with copied():
        return build_meta.build_sdist(directory, config_settings)


# pip install -e: the folder itself is what is used, so it gets the functions.
def build_editable(directory, config_settings=None, metadata_directory=None):
    directory = os.path.abspath(directory)
    library_make(os.path.join(HERE, "stint"))
    os.chdir(HERE)
    return build_meta.build_editable(directory, config_settings)
