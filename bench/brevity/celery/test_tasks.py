# SPDX-License-Identifier: MIT
from tasks import total


def test_total():
    assert total.apply(["sales.json"]).get() == 6
