# SPDX-License-Identifier: MIT
"""Sends the calls of tests/vectors/calls.json through each door that has them,
as they are and with a misspelt argument. Run: doors.py URL_OF_THE_BROKER."""
import inspect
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

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools/generate"))
import calls  # noqa: E402
from source import Source  # noqa: E402

BROKER = sys.argv.pop().rstrip("/") + "/api/v1"
CALLS = {call.name: call for call in calls.load(Source(ROOT))}
VECTORS = json.loads((ROOT / "tests/vectors/calls.json").read_text())
client, server = stint.Client(), redis.from_url(os.environ["STINT_URL"])
node = subprocess.Popen(["node", ROOT / "tests/system/doors.mjs"], text=True,
                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)


class Failed(Exception):
    def __init__(self, is_refusal, text):
        super().__init__(text)
        self.is_refusal = is_refusal


def as_text(value):
    if isinstance(value, list):
        return ",".join(value)
    return value if isinstance(value, str) else json.dumps(value)


def fill(template, given):
    """Takes the values of the template's {names} out of `given`."""
    return re.sub(r"\{(\w+)\}", lambda m: as_text(given.pop(m[1])), template)


# ---- The doors return the result, or raise Failed ---------------------------


def by_python(call, first, named):
    if call.name == "act":
        first, named = first[:1], {**first[1], **named}
    try:
        result = getattr(client, call.name)(*first, **named)
        return [*result] if hasattr(result, "__next__") else result
    except stint.Error as why:
        raise Failed(why.code == "INVALID", str(why)) from None


def by_node(call, first, named):
    print(json.dumps([calls.camel(call.name), *first, named]), file=node.stdin,
          flush=True)
    answer = json.loads(node.stdout.readline())
    if "error" in answer:
        assert answer["code"].isupper(), answer
        raise Failed(answer["code"] == "INVALID", answer["error"])
    return answer["result"]


def by_command(call, first, named):
    given = {**dict(zip(call.first, first)), **named}
    given.update(given.pop("filter", {}))
    words = [fill(word, given) for word in call.command.split()]
    for name, value in given.items():
        if value is not None:
            words += ["--" + name.replace("_", "-")]
            words += [] if value is True else [as_text(value)]
    run = subprocess.run([os.environ["STINT"], *words, "--json"], text=True,
                         capture_output=True, check=False)
    if run.returncode and call.name != "wait" or run.returncode == 2:
        raise Failed(run.returncode == 2, run.stderr.replace("-", "_"))
    return [json.loads(line) for line in run.stdout.splitlines()]


def by_http(call, first, named):
    def renamed(members):
        return {"group_name" if name == "group" else name: value
                for name, value in members.items()}

    given = {**dict(zip(call.first, first)), **named}
    method, path = fill(call.route, given).split()
    body, query = renamed(given), {}
    if "filter" in body:
        body["filter"] = renamed(body["filter"])
        if "ids" in body["filter"]:
            body.update(body.pop("filter"))
    if method in ("GET", "DELETE"):
        body, query = None, body
    elif "{id}" in call.route and "group_name" in body:
        query["group_name"] = body.pop("group_name")
    query = urllib.parse.urlencode({name: as_text(value) for name, value
                                    in query.items() if value is not None})
    request = urllib.request.Request(
        f"{BROKER}{path}?{query}", method=method,
        data=None if body is None else json.dumps(body).encode(),
        headers={"Content-Type": "application/json"})
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request) as answer:
            return json.loads(answer.read() or "null")
    except urllib.error.HTTPError as why:
        raise Failed(why.code == 400, why.read().decode()) from None


def doors_of(call):
    doors = {"python": call.only != "node" and by_python, "node": by_node,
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
        {"function": "f", "id": "old", "repeats": 0}])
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
        return client.task_status(id, group="main")["status"]
    except stint.NotFound:
        return None


def ids_in(result):
    if isinstance(result, list):
        return sorted(id for row in result for id in ids_in(row))
    rows = result.get("tasks", result.get("schedules", result.get("nodes")))
    return [result["id"]] if rows is None else ids_in(rows)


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
                    then = v.get("then", {})
                    self.assertEqual({id: status_of(id) for id in then}, then)

    def test_each_call_refuses_a_misspelt_argument(self):
        restore()
        before = [*client.list(limit=0)]
        for call in CALLS.values():
            v = next(v for v in VECTORS if v["call"] == call.name)
            meant = next(iter(v.get("named", call.named[-1:])), "")
            named = {**v.get("named", {}), meant + "x": 1}
            for name, door in doors_of(call).items():
                with self.subTest(call.name, door=name):
                    why = self.failure_of(door, call, v.get("first", []), named)
                    self.assertTrue(why.is_refusal, why)
                    if meant and name != "http" and "{%s}" % meant not in \
                            call.command:
                        self.assertRegex(str(why), "nearest is _*" + meant)
        self.assertEqual([(t["id"], t["status"]) for t in client.list(limit=0)],
                         [(t["id"], t["status"]) for t in before])
        self.assertIn("the nearest is status", str(self.failure_of(
            by_http, CALLS["list"], [], {"stauts": "QUEUED"})))

    def test_the_schema_has_the_methods_of_python(self):
        own = {"close", "queue_task", "queue_tasks", "queue_and_wait",
               "schedule"}
        methods = inspect.getmembers(stint.Client, inspect.isfunction)
        for name, method in methods:
            if name[0] != "_" and name not in own:
                call = CALLS[name]
                declared = {"self", "filter", "named", "ids", *call.first,
                            *call.named, *call.python}
                self.assertLessEqual(
                    set(inspect.signature(method).parameters), declared, name)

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
                    by_http(calls.Call("", route="POST /tasks"), [],
                            task)["id"]}

        restore()
        id = by_node(CALLS["queue_task"],
                     ["f", [10, {"a": 0}], {"unique": True}], {})
        self.assertEqual(by_all([10.0, {"a": -0.0}]), {id})
        # The SHA-1 of ["f",[20.0],{}], which older clients make.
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
