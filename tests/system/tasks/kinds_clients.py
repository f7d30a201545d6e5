# SPDX-License-Identifier: MIT
"""For test_kinds.sh: Python and Node.js must see the kinds that the command
line sees in STINT_URL, and filter by them. With the argument `kept`, they must
have its counts by status."""
import json
import os
import pathlib
import subprocess
import sys

import stint

KINDS = ["due", "later", "waiting", "paused", "retrying", "schedule",
         "disabled", "due,paused"]
PACKAGE = pathlib.Path(__file__).resolve().parents[3] / "client/node/index.js"
NODE = """
import {Client} from '%s';
const client = new Client(), answers = [];
for (const kind of process.env.KINDS.split(' ')) {
    const found = [];
    for await (const task of client.search({kind})) found.push(task);
    answers.push([found, await client.act('delete', {kind}, {dry_run: true})]);
}
const refusal = await client.act('delete', {kind: 'soon'}).catch((e) => e.code);
console.log(JSON.stringify([answers, refusal]));
await client.close();
""" % PACKAGE
NODE_COUNTS = """
import {Client} from '%s';
const client = new Client();
console.log(JSON.stringify(await client.taskCounts()));
await client.close();
""" % PACKAGE


def essence(tasks: list[dict[str, str]]) -> list[tuple[str, str, str]]:
    return sorted((t["id"], t["kind"], t["error"]) for t in tasks)


def counts_agree() -> None:
    wanted = [json.loads(line) for line in subprocess.check_output(
        [os.environ["STINT"], "stats", "--kept", "--json"]).splitlines()]
    wanted.sort(key=lambda row: row["group_name"])
    assert stint.Client().task_counts() == wanted
    assert json.loads(subprocess.check_output(
        ["node", "--input-type=module", "-e", NODE_COUNTS])) == wanted


def main() -> None:
    client = stint.Client()
    of_node, refusal = json.loads(subprocess.check_output(
        ["node", "--input-type=module", "-e", NODE],
        env={**os.environ, "KINDS": " ".join(KINDS)}))
    for kind, (found, counted) in zip(KINDS, of_node, strict=True):
        out = subprocess.check_output(
            [os.environ["STINT"], "list", "--kind", kind, "--json"])
        wanted = essence([json.loads(line) for line in out.splitlines()])
        assert {one[1] for one in wanted} == set(kind.split(",")), wanted
        assert essence(found) == wanted, (kind, found)
        assert essence(list(client.search(kind=kind))) == wanted, kind
        needed = int("due" in kind)  # The task "waiting" needs due-4.
        for n in counted, client.act("delete", kind=kind, dry_run=True):
            assert n["matched"] == len(wanted) - needed, kind
            assert n.get("needed", 0) == needed, kind
    assert refusal == "INVALID", refusal
    try:
        client.act("delete", kind="soon")
    except stint.Refused:
        return
    raise AssertionError("Python takes an unknown kind")


if sys.argv[1:] == ["kept"]:
    counts_agree()
else:
    main()
