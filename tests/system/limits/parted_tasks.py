# SPDX-License-Identifier: MIT
"""The tasks of test_limits_in_parts.sh. Run as a program, it is the client.
parted_tasks.mjs does the same in Node.js."""
import os
import sys

import stint

stint.limit("tenant", running=1)
stint.limit("provider/openai", running=2)
CUSTOMERS = ["acme", "Müller & Söhne", "bob@example.com", "@handle", "c" * 500]


@stint.task
def echo(value):
    return value


@stint.task(limits=["provider/openai"])
def ask(value):
    return value


@stint.task
def digest(customers):
    run = stint.current_run()
    results = [run.map("each%d" % i, echo.options(limits=["tenant/" + one]),
                       [1, 2, 3]) for i, one in enumerate(customers)]
    return results + [run.map("named", "ask", ["four"]), run.call(
        "unique", echo.options(limits=["tenant/acme"], unique=True), 6)]


def lose_an_answer(self, tasks, queue=stint.Client.queue_tasks):
    """Lets the workflow queue its children for `ask` a second time."""
    ids = queue(self, tasks)
    if tasks and tasks[0]["function"] == "ask" and not os.path.exists("lost"):
        os.mkdir("lost")
        raise stint.Unreachable("the answer is lost")
    return ids


def refusal(**options):
    try:
        client.queue_task("echo", args=[0], **options)
    except stint.Refused as why:
        return "%s %s" % (why.code, why)
    return "queued"


def results_of(ids):
    return [stint.Job(id).get(timeout=60) for id in ids]


def check_queueing():
    for customer in CUSTOMERS:
        limits = ["tenant/" + customer]
        assert echo.options(limits=limits).delay(1).get(timeout=60) == 1
        own = stint.id_for("py-1", customer)
        assert client.queue_task("echo", args=[1], id=own, limits=limits) == own
        assert refusal(id="py-2", limits=limits).startswith("INVALID id: ")
        assert refusal(id="py-2", limits=limits).endswith(
            " " + stint.id_for("py-2", customer))
    assert refusal(limits=["tenant/acme", "provider/acme@1"]) == "queued"
    assert "of one customer" in refusal(limits=["tenant/a", "provider/b"])
    assert "group of one part" in refusal(limits=["tenant"])
    ids = client.queue_tasks(
        {"function": "ask", "args": [i]} for i in range(40))
    ids.append(client.queue_task("ask", args=[40]))
    assert results_of(ids) == list(range(41))


def check_unique_keys():
    def queue(customer, unique):
        return client.queue_task("echo", args=["py"], start_time="+1d",
                                 unique=unique, limits=["tenant/" + customer])
    ids = [queue(customer, True) for customer in CUSTOMERS]
    assert len(set(ids)) == len(ids)
    assert [queue(customer, True) for customer in CUSTOMERS] == ids
    for key in "acme@py", "acme@py ü":
        assert queue("acme", key) == queue("acme", key)
    assert "write acme@" in refusal(limits=["tenant/acme"], unique="py")


def check_settings():
    for i, customer in enumerate(CUSTOMERS):
        client.set_limit("py/" + customer, running=i + 1)
    rows = {row["limit"]: row for row in client.limits()}
    for i, customer in enumerate(CUSTOMERS):
        assert rows["py/" + customer]["running"] == i + 1
        assert client.limits(limit="py/" + customer) == [rows["py/" + customer]]
    ids = client.queue_tasks({"function": "echo", "args": [i],
                              "limits": ["py/%d" % i]} for i in range(20))
    assert results_of(ids) == list(range(20))
    client.pause_limit("py")
    assert client.limits(limit="py")[0]["paused"]


if __name__ == "__main__":
    client = stint.default_client()
    check_queueing()
    check_unique_keys()
    check_settings()
    results = digest.delay(CUSTOMERS).get(timeout=60)
    assert results == [[1, 2, 3]] * len(CUSTOMERS) + [["four"], 6], results
    assert os.path.exists("lost")
    assert [task["args"] for task in client.list(function="ask")
            ].count(["four"]) == 1
    sys.stdout.write(stint.id_for("order-1", "acme"))
else:
    stint.Client.queue_tasks = lose_an_answer
