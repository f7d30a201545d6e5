# SPDX-License-Identifier: MIT
"""The tasks that every installation of the Python package must run."""
import subprocess
import sys

from stint import task


@task(retry_failed=3)
def add(a, b):
    return a + b


@task
def surroundings():
    return [sys.prefix, subprocess.getoutput("stint --version")]
