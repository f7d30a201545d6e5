# SPDX-License-Identifier: MIT
from django.db import models


class Order(models.Model):
    item = models.TextField()
    is_confirmed = models.BooleanField(default=False)
    is_shipped = models.BooleanField(default=False)
    paid = models.DecimalField(max_digits=9, decimal_places=2, null=True)
