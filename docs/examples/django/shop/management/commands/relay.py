# SPDX-License-Identifier: MIT
from django.core.management.base import BaseCommand

import stint
from shop.models import Outbox


class Command(BaseCommand):
    help = "Queues the tasks of the outbox. Run it from a timer or a loop."

    def handle(self, **options) -> None:
        client = stint.Client()
        for row in Outbox.objects.iterator():
            id = str(row.id)
            try:
                client.queue_task(row.function, row.args, id=id, retry_failed=9)
            except stint.Refused as why:
                if why.code != "EXISTS":  # an earlier relay has queued it
                    raise
            status = client.task_status(id)["status"]
            if status == "COMPLETED":
                row.delete()
            elif status not in ("QUEUED", "ASSIGNED", "RUNNING"):
                self.stderr.write(f"{status}: see stint task-status {id}")
