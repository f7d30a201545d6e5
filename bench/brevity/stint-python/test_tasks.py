# SPDX-License-Identifier: MIT
from tasks import total


def test_total(stint_testing):
    assert total.delay("sales.json").get() == 6
