# SPDX-License-Identifier: MIT
"""For test_backlog.sh: asks the command line, Python and Node.js the same
questions about STINT_URL, and fails if their answers differ."""
import json
import os
import pathlib
import re
import subprocess

import stint

NODE = """
import {Client} from '%s';
const client = new Client();
const answers = [];
for (const [method, ...args] of JSON.parse(process.env.CALLS)) {
    const answer = await client[method](...args), found = [];
    if (method === 'search')
        for await (const task of answer) found.push(task);
    answers.push(method === 'search' ? found : answer);
}
console.log(JSON.stringify(answers));
await client.close();
""" % (pathlib.Path(__file__).resolve().parents[3] / "client/node/index.js")

FILTERS = [
    *({"waits_for": word} for word in
      ("limit", "parent", "signal", "breaker", "function", "worker")),
    {"limit_key": "customer"}, {"limit_key": "customer/tiny"},
    {"limit_key": "customer/acme", "waits_for": "limit"}]


def cli(*words):
    out = subprocess.check_output([os.environ["STINT"], *words, "--json"])
    return [json.loads(line) for line in out.splitlines()]


def ids(tasks):
    return [t["id"] for t in tasks]


def only(*names):
    return lambda rows: [[row[name] for name in names] for row in rows]


def cause(why):
    return re.search(r"The first cause: .*?\.( |$)", why["reason"])[0]


def questions(client):
    """Yields a call of Node.js, the other answers, and what is compared."""
    late = only("group_name", "reason", "name", "tasks", "complete")
    yield ["backlog"], [cli("backlog"), client.backlog()], late
    yield (["stats"], [cli("stats"), client.stats()],
           lambda rows: sorted(only("group", "breakers_open")(rows)))
    yield (["limits"], [cli("limits"), client.limits()],
           lambda rows: sorted(
               only("limit", "tasks_waiting", "tasks_running")(rows)))
    yield (["releases"], [cli("releases"), client.releases()],
           only("release", "first_seen", "workers"))
    yield ["workers"], [cli("workers"), client.workers()], only("release")
    yield (["taskStatus", "broken-1", {"runs": True}],
           [*cli("task-status", "broken-1", "--runs"),
            client.task_status("broken-1", runs=True)],
           lambda task: task["runs"][-1]["release"])
    for id in ("mid", "leaf", "last"):
        yield ["why", id], [*cli("why", id), client.why(id)], cause
    yield (["graph", "leaf"], cli("graph", "leaf"),
           lambda g: [t["id"] for t in g["tasks"] if t["first_cause"]])
    for one in FILTERS:
        words = [word for name, value in one.items()
                 for word in ("--" + name.replace("_", "-"), value)]
        yield (["search", one],
               [cli("list", *words), list(client.search(**one))],
               lambda tasks: sorted(ids(tasks)))


def main():
    asked = list(questions(stint.Client()))
    of_node = json.loads(subprocess.check_output(
        ["node", "--input-type=module", "-e", NODE],
        env={**os.environ, "CALLS": json.dumps([one[0] for one in asked])}))
    for (call, answers, essence), last in zip(asked, of_node, strict=True):
        first, *others = map(essence, [*answers, last])
        assert first, call
        assert all(other == first for other in others), (call, first, others)


main()
