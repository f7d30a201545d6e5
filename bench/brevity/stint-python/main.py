# SPDX-License-Identifier: MIT
from tasks import total

total.schedule("nightly", "0 3 * * *", "sales.json")
print(total.delay("sales.json").get(timeout=60))
