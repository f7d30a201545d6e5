# SPDX-License-Identifier: MIT
"""An application with gevent and a file .env. It prints the result of a task
under testing(), and then those that greenlets get from a worker."""
from gevent import monkey

monkey.patch_all()

import gevent  # noqa: E402
from dotenv import load_dotenv  # noqa: E402
from tasks import add  # noqa: E402

import stint  # noqa: E402

load_dotenv()  # after the import of stint

if __name__ == "__main__":
    with stint.testing():
        print(add.delay(1, 2).get(), end=" ")
    waits = [gevent.spawn(add.delay(n, 1).get, 120) for n in range(20)]
    print(sum(wait.get() for wait in waits))
