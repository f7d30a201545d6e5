# SPDX-License-Identifier: MIT
"""The functions of workflow_tasks.py, with a hook around them."""
import stint
from workflow_tasks import note


@stint.around
def look(run):
    try:
        yield
    finally:
        note(run.args[0], str(run.is_last_attempt))
