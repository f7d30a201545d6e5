# SPDX-License-Identifier: MIT
from tasks import total

print(total.delay("sales.json").get(timeout=60))
