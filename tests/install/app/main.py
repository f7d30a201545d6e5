# SPDX-License-Identifier: MIT
"""main.py test|queue|get [ID]: uses the tasks as an application does."""
import sys

import stint
from tasks import add, surroundings

if sys.argv[1] == "test":
    with stint.testing():
        print(add.delay(1, 2).get())
elif sys.argv[1] == "queue":
    print(add.delay(1, 2).id)
else:
    prefix, version = surroundings.delay().get(timeout=120)
    assert prefix == sys.prefix, prefix
    assert version.startswith("stint " + stint.__version__), version
    print(stint.Job(sys.argv[2]).get(timeout=120))
