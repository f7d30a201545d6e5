# SPDX-License-Identifier: MIT
"""Sends the calls of tests/vectors/calls.json through each door that has them,
as they are and with a misspelt argument. Run: doors.py URL_OF_THE_BROKER."""
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest
import urllib.error
import urllib.parse
import urllib.request
import uuid

import redis
import stint

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tools/generate"))
import actions  # noqa: E402
import calls  # noqa: E402
from source import Source  # noqa: E402

BROKER = sys.argv.pop().rstrip("/") + "/api/v1"
CALLS = {call.name: call for call in calls.load(Source(ROOT))}
COMMANDS = {one.name: one.command for one in actions.load(Source(ROOT))}
VECTORS = json.loads((ROOT / "tests/vectors/calls.json").read_text())
client, server = stint.Client(), redis.from_url(os.environ["STINT_URL"])
node = subprocess.Popen(["node", ROOT / "tests/system/clients/doors.mjs"],
                        text=True,
                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)


class Failed(Exception):
    def __init__(self, is_refusal, text):
        super().__init__(text)
        self.is_refusal = is_refusal


def as_text(value):
    if isinstance(value, list):
        return ",".join(map(as_text, value))
    return value if isinstance(value, str) else json.dumps(value)


def as_lines(tasks):
    return "".join(json.dumps(task) + "\n" for task in tasks)


def by_name(call, first, named):
    given = {**dict(zip(call.first, first)), **named}
    return {**given.pop("options", {}), **given}


# ---- The doors return the result, or raise Failed ---------------------------


def by_python(call, first, named):
    if "options" in call.first:
        first, named = [], by_name(call, first, named)
    try:
        result = getattr(client, call.name)(*first, **named)
        return [*result] if hasattr(result, "__next__") else result
    except stint.Error as why:
        raise Failed(why.code == "INVALID", str(why)) from None
    except TypeError as why:  # Python itself refuses a name of queue_tasks.
        raise Failed(True, str(why)) from None


def by_node(call, first, named):
    print(json.dumps([calls.camel(call.name), *first, named]), file=node.stdin,
          flush=True)
    answer = json.loads(node.stdout.readline())
    if "error" in answer:
        assert answer["code"].isupper(), answer
        raise Failed(answer["code"] == "INVALID", answer["error"])
    return answer["result"]


def by_command(call, first, named):
    given, stdin = by_name(call, first, named), ""
    if call.name == "act":
        given["action"] = COMMANDS[given["action"]]
        given.update(given.pop("filter") or {"all": True})
    for name in {"tasks", "schedules"} & {*given}:
        given[name], stdin = "-", as_lines(given[name])
    if "{ids}" in call.command and not isinstance(given["ids"], list):
        given["ids"] = [given["ids"]]
    words = []
    for word in call.command.split():
        words += map(as_text, given.pop("ids")) if word == "{ids}" else [
            re.sub(r"{(\w+)}", lambda m: as_text(given.pop(m[1])), word)]
    for name, value in given.items():
        if value is not None:
            words += ["--" + name.replace("_", "-")]
            words += [] if value is True else [
                json.dumps(value) if name == "args" else as_text(value)]
    run = subprocess.run([os.environ["STINT"], *words, "--json"], text=True,
                         input=stdin, capture_output=True, check=False)
    # These commands also exit with 1 if they find something amiss.
    if run.returncode > (call.name in ("wait", "doctor") and bool(run.stdout)):
        raise Failed(run.returncode == 2, run.stderr.replace("-", "_"))
    return [json.loads(line) for line in run.stdout.splitlines()]


def by_http(call, first, named):
    def renamed(members):
        return {calls.over_http(name): value for name, value in members.items()}

    given = by_name(call, first, named)
    method, _, path = call.route.format(**{
        segment: urllib.parse.quote(as_text(given.pop(name)), safe="")
        for segment, name in call.segments().items()}).partition(" ")
    query = urllib.parse.urlencode({
        calls.over_http(name): as_text(value) for name, value in given.items()
        if (call.is_in_query(name) or "tasks" in given and name != "tasks")
        and value is not None})
    body = renamed({name: value for name, value in given.items()
                    if not call.is_in_query(name)})
    if "filter" in body:
        body["filter"] = renamed(body["filter"])
        if "ids" in body["filter"]:
            body.update(body.pop("filter"))
    text, type = json.dumps(body), "application/json"
    if "tasks" in body:
        text, type = as_lines(body["tasks"]), "application/x-ndjson"
    request = urllib.request.Request(
        f"{BROKER}{path}?{query}", headers={"Content-Type": type},
        method="HEAD" if call.name == "stream" and not named.keys() - {"group"}
        else method,
        data=None if method in ("GET", "DELETE") else text.encode())
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request) as answer:
            return json.loads(answer.read() or "null")
    except urllib.error.HTTPError as why:
        raise Failed(why.code == 400, why.read().decode()) from None


def doors_of(call):
    doors = {"python": "python" in call.packages and by_python,
             "node": "node" in call.packages and by_node,
             "command": call.command and by_command,
             "http": call.route and by_http}
    return {name: door for name, door in doors.items() if door}


# ---- The tasks that each call finds -----------------------------------------


def data():
    return {key: server.dump(key) for key in server.keys()}


def prepare():
    limits = ['mail/Müller & "Co"']
    client.set_limit("mail", running=1)
    client.queue_tasks([
        {"function": "g", "id": 42, "start_time": "+1h", "unique": "für Ann"},
        {"function": "g", "id": "ended"},
        {"function": "f", "id": "child", "depends_on": [42]},
        {"function": "f", "id": "member", "batch": "b"},
        {"function": "f", "id": "first", "limits": limits},
        {"function": "f", "id": "second", "limits": limits},
        {"function": "f", "id": "nightly", "cronline": "0 0 29 2 *"},
        {"function": "f", "id": "old", "repeats": 0},
        {"function": "h", "id": "orphan", "depends_on": ["ended"]},
        {"function": "h", "id": "twin"},
        {"function": "h", "id": "twin", "group": "side", "disabled": True}])
    client.stop_task("side/twin")
    client.stop_task("ended")
    client.stop_task("old")
    return data()


PREPARED = prepare()


def restore():
    pipe = server.pipeline().flushall()
    for key, value in PREPARED.items():
        pipe.restore(key, 0, value)
    pipe.execute()


def status_of(id):
    try:
        return client.task_status(id if "/" in id else "main/" + id)["status"]
    except stint.NotFound:
        return None


def ids_in(result):
    if isinstance(result, list):
        return sorted(id for row in result for id in ids_in(row))
    rows = result.get("tasks", result.get("schedules", result.get("nodes")))
    return [result["id"]] if rows is None else ids_in(rows)


def is_named(call, name, door):
    """Returns True if the door knows this argument by its name."""
    where = {"command": call.command, "http": call.route}.get(door, "")
    return (name in call.named_at(door) and "{%s}" % name not in where
            and not (call.takes_tasks() and door == "http"))


class Doors(unittest.TestCase):
    def failure_of(self, door, call, first, named):
        with self.assertRaises(Failed) as caught:
            door(call, first, named)
        return caught.exception

    def test_the_vectors(self):
        for v in VECTORS:
            call = CALLS[v["call"]]
            given = call, v.get("first", []), v.get("named", {})
            for name, door in doors_of(call).items():
                if name not in v.get("doors", [name]):
                    continue
                with self.subTest(v, door=name):
                    restore()
                    if "refused" in v:
                        why = self.failure_of(door, *given)
                        self.assertTrue(why.is_refusal, why)
                        self.assertIn(v["refused"], str(why))
                    elif "fails" in v:
                        why = self.failure_of(door, *given)
                        self.assertNotIn("unknown option", str(why))
                    else:
                        result = door(*given)
                        if "ids" in v:
                            self.assertEqual(ids_in(result), v["ids"])
                        for count, n in v.get("counts", {}).items():
                            counts = result[0] if name == "command" else result
                            self.assertEqual(counts[count], n)
                    for member, value in v.get("has", {}).items():
                        self.assertEqual(client.task_status("n")[member], value)
                    then = v.get("then", {})
                    self.assertEqual({id: status_of(id) for id in then}, then)

    def test_each_call_refuses_a_misspelt_argument(self):
        restore()
        before = [*client.list(limit=0)]
        for call in CALLS.values():
            v = next(v for v in VECTORS if v["call"] == call.name)
            meant = next(iter(v.get("named", call.named[-1:])), "")
            for name, door in doors_of(call).items():
                typo = calls.over_http(meant) if name == "http" else meant
                named = {**v.get("named", {}), typo + "x": 1}
                with self.subTest(call.name, door=name):
                    why = self.failure_of(door, call, v.get("first", []), named)
                    self.assertTrue(why.is_refusal, why)
                    if meant and is_named(call, meant, name):
                        self.assertRegex(str(why), "nearest is _*" + meant)
        self.assertEqual([(t["id"], t["status"]) for t in client.list(limit=0)],
                         [(t["id"], t["status"]) for t in before])

    def test_the_digest_of_an_error_finds_its_tasks(self):
        restore()
        row, = by_command(CALLS["errors"], [], {})
        found = {row["error_digest"]: ["orphan"], "0" * 12: []}
        for name, door in doors_of(CALLS["search"]).items():
            for digest, ids in found.items():
                self.assertEqual(ids_in(door(
                    CALLS["search"], [], {"error_digest": digest})), ids, name)

    def test_python_takes_filters_by_name(self):
        restore()
        for filter in {}, {"function": None}:
            self.assertRaises(stint.Refused, client.act, "requeue", **filter)
        self.assertEqual(client.act("delete", function="g", status="stopped",
                                    id="ended")["done"], 1)

    def test_a_graph_is_the_same(self):
        restore()
        graphs = [door(CALLS["graph"], ["child"], {})
                  for door in (by_python, by_node)]
        self.assertEqual(*graphs)
        self.assertEqual([graphs[0]], by_command(CALLS["graph"], ["child"], {}))

    def test_a_uuid_is_an_id(self):
        id = uuid.uuid4()
        self.assertEqual(client.queue_task("f", id=id), str(id))
        self.assertEqual(stint.Job(id, client=client).stop(), "STOPPED")
        self.assertEqual(client.wait([id]), {str(id): "STOPPED"})

    def test_a_whole_number_makes_one_unique_key(self):
        def by_all(args):
            task = {"function": "f", "args": args, "unique": True, "tags": None}
            return {client.queue_tasks([task])[0],
                    server.fcall("stint_add", 1, "{stint:main}",
                                 json.dumps(task)).decode(),
                    by_http(CALLS["queue_task"], [], task)["id"]}

        restore()
        id = by_node(CALLS["queue_task"],
                     ["f", [10, {"a": 0}], {"unique": True}], {})
        self.assertEqual(by_all([10.0, {"a": -0.0}]), {id})
        # The SHA-1 of ["f",[20.0],{}], as older data has it.
        old = client.queue_task("f", [20.0],
                                unique="2b37d0d3f2f08cf8bff8a12617261c2689c7d68b")
        self.assertEqual(by_all([20.0]), {old})
        client.stop_task(old)
        new, = by_all([20.0])
        self.assertEqual(by_all([20]), {new})


try:
    unittest.main()
finally:
    node.stdin.close()
    node.wait()
