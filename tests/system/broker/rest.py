# SPDX-License-Identifier: MIT
"""Every route of the interface for programs, with good and bad input. Called
by test_rest.sh with the URLs of two brokers. The second hides values."""
import http.client
import json
import sys
import threading
import time
import urllib.parse

from rest_client import LINES, Client, check, same

API = "/api/v1"
EVIL = '<script>alert("1")</script> \u00e9\u4e16\u754c \U0001f600 \' & \\'
ENDED = {"COMPLETED", "FAILED", "TIMEOUT", "STOPPED", "EXPIRED"}
c, hiding = Client(sys.argv[1]), Client(sys.argv[2])


def quoted(text):
    return urllib.parse.quote(text, safe="")


def queue(wanted=201, **task):
    return c.post(f"{API}/tasks", task, wanted)


def ended(id, group="main"):
    for _ in range(8):  # on a busy machine
        t = c.get(f"{API}/tasks/{id}/wait?timeout=15&group_name={group}"
                  "&output=1")
        if t["status"] in ENDED:
            break
    check(t["status"] in ENDED, id, "is", t["status"])
    return t


def until(what, fn):
    end = time.monotonic() + 120  # on a busy machine
    while not fn():
        check(time.monotonic() < end, what, "took too long")
        time.sleep(0.05)


# ---- Tests, in the order of this file ---------------------------------------

def about():
    c.get(f"{API}/openapi.json")
    a = c.get(API)
    same("version", c.doc["info"]["version"], a["version"])
    same("namespace", "stint", a["namespace"])
    c.post(f"{API}/groups/main/events", {"keep": 5000})
    same("events are kept", 5000, c.get(f"{API}/groups/main")["events"])
    until("two workers are there",
          lambda: c.get(f"{API}/overview")["workers"]["live"] == 2)


def one_task():
    a = queue(function="echo", id="one", args=[EVIL], task_name=EVIL,
              tags=["t1", "t2"])
    same("id", "one", a["id"])
    same("location", f"{API}/tasks/one?group_name=main",
         a.headers["Location"])
    t = ended("one")
    same("status", "COMPLETED", t["status"])
    same("output", EVIL + "\n", t["output"])
    same("args", [EVIL], t["args"])
    same("task_name", EVIL, t["task_name"])
    same("tags", ["t1", "t2"], t["tags"])
    t = c.get(f"{API}/tasks/one")
    check("output" not in t.json and "runs" not in t.json, t.body)
    t = c.get(f"{API}/tasks/one?output=1&runs=1")
    same("a run", "COMPLETED", t["runs"][0]["status"])
    same("its output", EVIL + "\n", t["runs"][0]["output"])
    a = queue(function="echo", args=["x"])
    same("an id is made", 26, len(a["id"]))


def files_as_people_save_them():
    """A body that was a file may begin with a byte-order mark."""
    task = '\ufeff{"function": "echo",\r\n"id": "%s", "start_time": "+1h"}\r\n'
    c.post(f"{API}/tasks", task % "marked", 201)
    a = c.post(f"{API}/tasks/bulk", (task % "marked2").replace("\r\n", "", 1),
               type=LINES)
    check(b'"marked2"' in a.body, a.body)
    a = c.call("POST", f"{API}/tasks", (task[1:] % "x").encode("utf-16"), 400)
    same("UTF-16 is named", "the body is UTF-16: send UTF-8", a["detail"])
    c.call("POST", f"{API}/tasks", (task[1:] % "x").encode("utf-16-le"), 400)


def deleted_while_somebody_waits():
    queue(function="nap", id="gone", start_time="+1h", timeout=7)
    later = threading.Timer(
        0.3, lambda: Client(sys.argv[1]).call(
            "DELETE", f"{API}/tasks/gone", wanted=200))
    later.start()
    t = c.get(f"{API}/tasks/gone/wait?timeout=15")
    later.join()
    same("status", ("GONE", "nap", 7), (t["status"], t["function"],
                                        t["timeout"]))
    c.get(f"{API}/tasks/gone/wait?timeout=15", 404)


def every_option():
    options = {
        "repeats": 7, "period": 0.25, "prevent_drift": True,
        "retry_failed": -1, "retry_delay": 4, "retry_backoff": 1.5,
        "retry_max_delay": 90, "immediate": True, "priority": -3,
        "disabled": True, "result_ttl": 11, "discard_results": True,
        "cronline": "0 3 * * *", "timezone": "UTC", "max_crashes": -1,
        "missed": "one",
        "depends_on": ["one"], "on_dependency": "run", "broadcast": True,
        "sync_output": 0.5, "tags": ["x", "y"], "timeout": 2.5,
        "batch": "own", "after_batch": "other",
        "on_failure": "end", "unique": "key/1", "unique_for": 1.5,
        "caller": "g/w@1", "detached": True, "context": {"tenant": 7},
        "failed_ttl": 12,
        "on_duplicate": "replace", "traceparent":
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
        "args": [1], "vars": {"a": 2}, "task_name": "A name",
        "group_name": "main", "id": "every", "function": "nap"}
    known = c.doc["components"]["schemas"]["NewTask"]["properties"]
    # Times come as RFC 3339; durability needs a Redis that is set up for it;
    # a broadcast has no limits.
    same("all are here", set(known) - {"start_time", "stop_time", "durability",
                                       "limits", "costs"}, set(options))
    queue(**options)
    t = c.get(f"{API}/tasks/every")
    for name, value in options.items():
        same(name, value, t[name])
    c.call("DELETE", f"{API}/tasks/every", wanted=200)


def unique_tasks():
    task = {"function": "nap", "unique": True, "start_time": "+1h"}
    first = c.post(f"{API}/tasks", task, 201)["id"]
    same("kept", {"id": first, "errors": {}, "duplicate": "kept"},
         c.post(f"{API}/tasks", task, 200).json)
    same("replaced", {"id": first, "errors": {}, "duplicate": "replaced"},
         c.post(f"{API}/tasks", dict(task, on_duplicate="replace"), 200).json)
    keyed = c.post(f"{API}/tasks", dict(task, unique="Invoice/17"), 201)["id"]
    same("found by its key", [keyed], [
        t["id"] for t in c.get(f"{API}/tasks?text=invoice/17")["tasks"]])
    c.call("DELETE", f"{API}/tasks/{keyed}", wanted=200)
    a = c.post(f"{API}/tasks", dict(task, on_duplicate="refuse"), 409)
    check(f"task {first}: it has this key" in str(a["errors"]), a.body)
    c.call("DELETE", f"{API}/tasks/{first}", wanted=200)


def declared_and_edited():
    path = f"{API}/tasks/yearly"
    task = {"function": "nap", "cronline": "@yearly", "vars": {"x": EVIL},
            "start_time": "2100-01-02T00:00:00Z", "tags": ["a"]}
    same("new", "created", c.call("PUT", path, task, 201)["declared"])
    same("again", "unchanged", c.call("PUT", path, task, 200)["declared"])
    before = c.get(path).json
    for changed in (True, False):
        same("an edit", changed, c.call(
            "PATCH", path, {"args": [1], "priority": 3}, 200)["changed"])
    same("all else stays", dict(before, args=[1], priority=3, reason=""),
         dict(c.get(path).json, reason=""))
    c.call("PATCH", path, {"cronline": "0 3 * * *"}, 200)
    same("the next run", "2100-01-02T03", c.get(path)["next_run_time"][:13])
    same("back", "changed", c.call("PUT", path, task, 200)["declared"])
    c.refused("PUT", path, dict(task, id="other"), "id")
    c.call("PUT", path, dict(task, unique=True), 400)
    c.call("PUT", path, dict(task, broadcast=True), 409)
    for name, value in (("function", "f"), ("priority", 101), ("args", 1),
                        ("start_time", "20261225"), ("cronline", "0 0 31 2 *")):
        c.refused("PATCH", path, {name: value}, name)
    for name in ("start_time", "stop_time"):  # it is not meant for 1970
        for value in (20261225, "20261225", 202612251030):
            c.refused("PATCH", path, {name: value}, name)
            c.refused("POST", f"{API}/tasks", {"function": "nap", name: value},
                      name)
    c.post(f"{path}/stop")
    c.call("PATCH", path, {"priority": 1}, 409)
    c.call("DELETE", path, wanted=200)
    c.call("PATCH", path, {"priority": 1}, 404)


def the_same_again():
    task = {"function": "nap", "id": "again", "args": [{"a": 1}], "vars":
            {"x": EVIL}, "timeout": 7, "start_time": "+1h"}
    c.post(f"{API}/tasks", task, 201)
    c.post(f"{API}/tasks", task, 200)
    c.post(f"{API}/tasks", dict(task, start_time="+2h"), 200)
    for change in ({"args": [{"a": 2}]}, {"timeout": 8}, {"vars": {}},
                   {"function": "echo"}):
        a = c.post(f"{API}/tasks", dict(task, **change), 409)
        same("type", "urn:stint:exists", a["type"])
        check("id" in a["errors"], a.body)
    c.post(f"{API}/tasks", dict(task, group_name="side"), 201)
    c.call("DELETE", f"{API}/tasks/again?group_name=side", wanted=200)
    c.call("DELETE", f"{API}/tasks/again", wanted=200)
    c.call("DELETE", f"{API}/tasks/again", wanted=404)
    c.post(f"{API}/tasks", dict(task, timeout=9), 201)


def bad_tasks():
    for task, field in [
            ({}, "function"), ({"function": "a b"}, "function"),
            ({"function": "echo", "args": {}}, "args"),
            ({"function": "echo", "vars": []}, "vars"),
            ({"function": "echo", "id": ""}, "id"),
            ({"function": "echo", "id": "x" * 129}, "id"),
            ({"function": "echo", "group_name": "a/b"}, "group_name"),
            ({"function": "echo", "start_time": "soon"}, "start_time"),
            ({"function": "echo", "start_time": "20261225"}, "start_time"),
            ({"function": "echo", "stop_time": "20261226"}, "stop_time"),
            ({"function": "echo", "stop_time": 3600}, "stop_time"),
            ({"function": "echo", "on_failure": "next"}, "on_failure"),
            ({"function": "echo", "timeout": 0}, "timeout"),
            ({"function": "echo", "priority": 101}, "priority"),
            ({"function": "echo", "repeats": 1.5}, "repeats"),
            ({"function": "echo", "cronline": "* * *"}, "cronline"),
            ({"function": "echo", "depends_on": ["no-such"]}, "depends_on"),
            ({"function": "echo", "durability": 9}, "durability"),
            ({"function": "echo", "periood": 1}, "periood")]:
        c.refused("POST", f"{API}/tasks", task, field)
    a = c.call("POST", f"{API}/tasks", {"function": "echo",
                                        "start_time": 99999999999,
                                        "group_name": "early"}, 201)
    same("a number as a start", True, "since 1970" in a["warning"])
    early = f"{API}/tasks/{a['id']}?group_name=early"
    a = c.call("PATCH", early, {"start_time": "99999999990"}, 200)
    same("also in an edit", True, "since 1970" in a["warning"])
    c.call("PATCH", early, {"start_time": 3600}, 400)
    c.call("DELETE", early, None, 200)
    a = c.call("POST", f"{API}/tasks/x/retry", {}, 404)
    same("another queue's word for a route", True,
         a["detail"].endswith("the nearest is requeue"))
    a = c.refused("POST", f"{API}/tasks", {"args": 1, "timeout": -1})
    same("all of it at once", {"function", "args", "timeout"},
         set(a["errors"]))
    for text in ("", "[]", "7", "null", "{", '{"function":"echo"', "nonsense",
                 '{"function":"echo","function":"fail"}', "\0",
                 '{"function":"\xff"}'.encode("latin-1"),
                 '{"function":"echo","args":' + "[" * 200 + "]" * 200 + "}"):
        c.call("POST", f"{API}/tasks", text, 400)
    for field in ("queue_taks", "<b>"):
        c.refused("POST", f"{API}/tasks?{quoted(field)}=1",
                  {"function": "echo"}, field)


def sizes_and_types():
    big = json.dumps({"function": "echo", "args": ["x" * 1100000]})
    a = c.call("POST", f"{API}/tasks", big, 413)
    same("type", "urn:stint:too-large", a["type"])
    same("the limit is named", "the body is longer than 1048576 bytes",
         a["detail"])
    for levels, wanted in ((64, 201), (65, 400)):
        args = "[" * levels + "]" * levels
        a = c.call("POST", f"{API}/tasks",
                   '{"function":"echo","start_time":"+1h","args":%s}' % args,
                   wanted)
    same("so is this", "the body is nested deeper than 65 levels", a["detail"])
    c.post(f"{API}/tasks", "function=echo", 415,
           type="application/x-www-form-urlencoded")
    c.post(f"{API}/tasks", "{}", 415, type="text/plain")
    c.post(f"{API}/tasks/bulk", "{}", 415)
    head = (b"POST /api/v1/tasks HTTP/1.1\r\nHost: %b:%d\r\n"
            b"Content-Type: application/json\r\n" %
            (c.host.encode(), c.port))
    task = b'{"function":"echo","id":"half"}'
    c.raw(head + b"Content-Length: %d\r\n\r\n%b" % (len(task) + 1, task))
    c.raw(head + b"Content-Length: 1000\r\n\r\n" + task)
    c.get(f"{API}/tasks/half", 404)
    for bad in (b"-1", b"x", b"99999999999999999999"):
        got = c.raw(head + b"Content-Length: %b\r\n\r\n%b" % (bad, task))
        check(got.startswith(b"HTTP/1.1 4"), bad, got)
    c.get(f"{API}/tasks/half", 404)


def wrong_methods():
    for template, methods in c.doc["paths"].items():
        path = template.replace("{id}", "one").replace("{group}", "main")
        for method in ("GET", "POST", "PUT", "DELETE", "PATCH"):
            if method.lower() in methods or \
                    c.template(method, path) is not None:
                continue
            a = c.send(method, path, b"", {"Content-Type":
                                           "application/json"})
            check(a.status in (404, 405, 501), method, path, a.status)
            if a.status == 405:
                allowed = a.headers["Allow"]
                for one in methods:
                    check(one.upper() in allowed, path, allowed)
    for path in ("/api", "/api/v2", "/api/v1/", "/api/v1/nothing",
                 "/api/v1/tasks/one/nothing", "/api/v1/tasks/one/stop/now"):
        check(c.send("GET", path).status in (400, 404), path)


def names_not_known():
    """Every operation refuses a parameter it does not know, and each that
    takes a body, a field."""
    free = (f"{API}/events/stream", f"{API}/tasks/bulk", API,
            f"{API}/autoscale")
    for template, methods in c.doc["paths"].items():
        path = template.replace("{id}", "one").replace("{group}", "main")
        for method in methods:
            if template in free or not path.startswith(API):
                continue
            body = {} if method == "post" else None
            c.refused(method.upper(), f"{path}?bogus=1", body, "bogus")
            if method == "post":
                c.refused("POST", path, {"bogus": 1}, "bogus")


def numbers_out_of_bounds():
    """Below, above, and no number at all: of every parameter that is one."""
    for template, methods in c.doc["paths"].items():
        if template == f"{API}/autoscale":
            continue
        path = template.replace("{id}", "one").replace("{group}", "main")
        for p in methods.get("get", {}).get("parameters", []):
            s = p["schema"]
            if s.get("type") == "integer":
                for bad in (s["minimum"] - 1, s["maximum"] + 1, "x", "", "1e1",
                            "99999999999999999999", "1.5", "%201"):
                    c.refused("GET", f"{path}?{p['name']}={bad}", None,
                              p["name"])
            elif s.get("enum") == ["0", "1"]:
                c.refused("GET", f"{path}?{p['name']}=2", None, p["name"])


def no_such_task():
    for method, rest in (("GET", ""), ("DELETE", ""), ("GET", "/wait"),
                         ("GET", "/why"), ("GET", "/graph"), ("GET", "/steps"),
                         ("GET", "/timeline"), ("GET", "/follow"),
                         ("GET", "/result"),
                         ("POST", "/stop"),
                         ("POST", "/requeue"), ("POST", "/enable"),
                         ("POST", "/disable"), ("POST", "/run-now")):
        for id in ("no-such", quoted(EVIL.replace("/", "")), "..%2E",
                   "x" * 500):
            if c.template(method, f"{API}/tasks/x{rest}") is None:
                continue
            a = c.call(method, f"{API}/tasks/{id}{rest}",
                       {} if method == "POST" else None)
            check(a.status in (404, 400), method, rest, id, a.status, a.body)
    c.post(f"{API}/tasks/no-such/priority", {"priority": 1}, 404)
    c.get(f"{API}/tasks/one?group_name=side", 404)
    c.get(f"{API}/tasks/one?group_name={quoted(EVIL)}", 404)
    c.get(f"{API}/groups/no-such", 404)


def waiting():
    begin = time.monotonic()
    t = c.get(f"{API}/tasks/again/wait?timeout=1")
    same("not ended", "QUEUED", t["status"])
    check(time.monotonic() - begin > 0.9, "the time was kept")
    queue(function="nap", id="w", args=["0.3"])
    same("ended", "COMPLETED", c.get(f"{API}/tasks/w/wait")["status"])


def errors_and_results():
    queue(function="fail", id="f")
    t = ended("f")
    same("status", "FAILED", t["status"])
    check("<script>broken" in t["error"], t.body)
    queue(function="value", id="v")
    ended("v")
    t = hiding.get(f"{API}/tasks/v?output=1")
    same("hidden", {"password": "(hidden)", "n": [1, {"token": "(hidden)"}]},
         t["result"])
    queue(function="echo", id="h", args=["x", {"a": {"password": [1]}}],
          vars={"password": "p", "user": "u"})
    ended("h")
    t = hiding.get(f"{API}/tasks/h")
    same("args", ["(hidden)", {"a": {"password": "(hidden)"}}], t["args"])
    same("vars", {"password": "(hidden)", "user": "u"}, t["vars"])
    for t in hiding.get(f"{API}/tasks?id=h")["tasks"]:
        same("in a list", "(hidden)", t["vars"]["password"])


def many_results():
    def got(*ids, wanted=200, **more):
        a = c.post(f"{API}/tasks/results", {"ids": ids, **more}, wanted)
        return [(t["id"], t["status"]) for t in a.json.get("results", [])]

    queue(function="echo", id="404404", args=["x"], group_name="side")
    queue(function="fail", id="r-failed")
    queue(function="echo", id="r-later", start_time="+1h")
    until("it waits for the ends",
          lambda: len(got("r-failed", 404404, "side/404404")) == 3)
    done, failed = ("404404", "COMPLETED"), ("r-failed", "FAILED")
    same("in order", [failed, done, failed],
         got("r-failed", 404404, "r-failed"))
    same("up to a missing task", [done], got(404404, "no-such", "r-failed"))
    same("and to an open one", [done],
         got(404404, "r-later", "r-failed", timeout=0))
    same("which may be the first", [], got("r-later", 404404, timeout=0.01))
    got("no-such", 404404, wanted=404)
    got(404404, group_name="main", wanted=404)
    c.call("DELETE", f"{API}/tasks/r-later", None, 200)
    c.call("DELETE", f"{API}/tasks/r-failed", None, 200)
    for name, bad in (("ids", []), ("ids", "a"), ("ids", ["a"] * 10001),
                      ("timeout", 61), ("timeout", "1")):
        c.refused("POST", f"{API}/tasks/results", {"ids": ["a"], name: bad},
                  name)


def changes():
    queue(function="nap", id="c", args=["60"], start_time="+1h")
    a = c.post(f"{API}/tasks/c/disable")
    same("id", "c", a["id"])
    check("disabled" in c.get(f"{API}/tasks/c/why")["reason"])
    for word in ("KEPT", "AGAIN"):
        same("signal", word, c.post(f"{API}/tasks/c/signal",
                                    {"data": [1], "key": "k"})["signal"])
    c.refused("POST", f"{API}/tasks/c/signal", {"key": 1.5}, "key")
    c.post(f"{API}/tasks/no-such/signal", wanted=404)
    c.post(f"{API}/tasks/c/run-now", wanted=409)
    c.post(f"{API}/tasks/c/enable", "{}")
    c.refused("POST", f"{API}/tasks/c/priority", {}, "priority")
    c.refused("POST", f"{API}/tasks/c/priority", {"priority": 101}, "priority")
    c.post(f"{API}/tasks/c/priority", {"priority": 5})
    same("priority", 5, c.get(f"{API}/tasks/c")["priority"])
    c.post(f"{API}/tasks/c/requeue", wanted=409)
    c.post(f"{API}/tasks/c/stop-run", wanted=409)
    c.post(f"{API}/tasks/c/run-now")
    until("it runs", lambda: c.get(f"{API}/tasks/c")["status"] == "RUNNING")
    c.call("DELETE", f"{API}/tasks/c", wanted=409)
    same("running", True, c.post(f"{API}/tasks/c/stop")["running"])
    same("stopped", "STOPPED", ended("c")["status"])
    c.post(f"{API}/tasks/c/requeue")
    until("it runs", lambda: c.get(f"{API}/tasks/c")["status"] == "RUNNING")
    c.post(f"{API}/tasks/c/stop-run")
    same("its only run is stopped", "STOPPED", ended("c")["status"])
    c.post(f"{API}/tasks/c/stop", wanted=409)
    c.post(f"{API}/tasks/c/resume", wanted=409)
    c.post(f"{API}/tasks", {"id": "leap", "function": "f",
                            "cronline": "0 3 29 2 *"}, wanted=201)
    c.post(f"{API}/tasks/leap/stop")
    c.post(f"{API}/tasks/leap/resume")
    check("-02-29" in c.get(f"{API}/tasks/leap")["next_run_time"])
    c.call("DELETE", f"{API}/tasks/leap", wanted=200)
    c.refused("POST", f"{API}/tasks/c/requeue", {"reset": 1}, "reset")
    a = c.post(f"{API}/tasks/c/requeue?group_name=main", {"reset": True})
    same("it has no stop_time", False, a["runs_once"])
    c.post(f"{API}/tasks/c/stop")
    ended("c")
    c.call("DELETE", f"{API}/tasks/c?group_name=main", wanted=200)
    queue(function="echo", id="late", args=["x"], repeats=0,
          start_time="-2m", stop_time="-1m", on_failure="next")
    same("too late", "EXPIRED", ended("late")["status"])
    same("once", True, c.post(f"{API}/tasks/late/requeue")["runs_once"])
    a = ended("late")
    same("once", ("EXPIRED", 1, "next"),
         (a["status"], a["times_run"], a["on_failure"]))


def repeated_actions():
    """A request that repeats its key does not act again, at any broker."""
    def runs(id):
        ended(id)
        return len(c.get(f"{API}/tasks/{id}?runs=1")["runs"])

    queue(function="fail", id="once", batch="once")
    c.post(f"{API}/batches/once/close")
    requeue = {"action": "requeue"}
    for n, (path, body) in enumerate([
            ("tasks/once/requeue", {}),
            ("tasks/requeue", {"ids": ["once"]}),
            ("tasks/actions", {**requeue, "ids": ["once"]}),
            ("tasks/actions", {**requeue, "filter": {"id": "once"}}),
            ("batches/once/requeue", {})], 1):
        same(f"runs before {path}", n, runs("once"))
        for broker in c, hiding:
            broker.post(f"{API}/{path}", {**body, "key": n})
            same(f"runs after {path}", n + 1, runs("once"))
    for key in "", 1.5, ["k"]:
        c.refused("POST", f"{API}/tasks/once/requeue", {"key": key}, "key")
    c.post(f"{API}/tasks/once/requeue")
    same("runs without a key", 7, runs("once"))
    c.post(f"{API}/tasks/once/requeue", {"status": "COMPLETED"}, 409)
    c.refused("POST", f"{API}/tasks/once/requeue", {"status": "F"}, "status")
    both = {"ids": ["none", "once"]}
    c.refused("POST", f"{API}/tasks/requeue", {**both, "statuses": ["FAILED"]},
              "statuses")
    same("a task that was seen in another status stays", 0, c.post(
        f"{API}/tasks/requeue",
        {**both, "statuses": ["FAILED", "TIMEOUT"]})["done"])
    same("runs after these refusals", 7, runs("once"))
    c.call("DELETE", f"{API}/batches/once")

    url = f"{API}/tasks/yearly"
    queue(function="nap", id="yearly", args=["60"], cronline="0 3 29 2 *")
    for key in "a", "b":
        c.post(f"{url}/run-now", {"key": key})
        until("it runs", lambda: c.get(url)["status"] == "RUNNING")
        c.post(f"{url}/stop-run", {"key": key})
        until("it waits", lambda: c.get(url)["status"] == "QUEUED")
        c.post(f"{url}/stop-run", {"key": key})
    c.post(f"{url}/disable", {"key": "c"})
    c.post(f"{url}/enable", {"key": "c"})
    c.post(f"{url}/run-now", {"key": "d"})
    until("it runs", lambda: c.get(url)["status"] == "RUNNING")
    c.post(f"{url}/run-now", {"key": "d"})  # Without the key, this gets 409.
    c.post(f"{url}/stop", {"key": "e"})
    ended("yearly")
    c.call("DELETE", url)


def copied_and_requeued():
    first = {"function": "nap", "id": "orig", "args": ["no number"],
             "vars": {"a": 1, "b": {"key": "s", "n": 2}}, "timeout": 7,
             "repeats": 0, "max_crashes": 4, "disabled": True}
    queue(**first)
    c.post(f"{API}/tasks",
           dict(first, vars={"b": {"n": 2, "key": "s"}, "a": 1}), 200)
    path = f"{API}/tasks/orig"
    for wanted in 201, 200:
        c.post(f"{path}/copy", {"id": "twin", "vars": {
            "b": {"key": "(hidden)", "n": 3}}}, wanted)
    twin = c.get(f"{API}/tasks/twin")
    same("a true copy",
         dict(first, id="twin", vars={"b": {"key": "s", "n": 3}}),
         {name: twin[name] for name in first})
    c.refused("POST", f"{path}/copy", {"timeout": 0}, "timeout")
    queue(function="nap", id="heir", depends_on=["orig"])
    c.post(f"{API}/groups/main/events", {"keep": 0})
    c.post(f"{path}/enable")
    ended("heir")
    c.post(f"{API}/groups/main/events", {"keep": 5000})
    c.post(f"{API}/groups/main/pause")
    for dry_run, status in (1, "FAILED"), (0, "QUEUED"):
        a = c.post(f"{path}/requeue?dependents=1&dry_run={dry_run}")
        same("its dependent", (1, status),
             (a["dependents"], c.get(f"{API}/tasks/heir")["status"]))
    same("history stays", ["FAILED", "QUEUED"],
         [e["status"] for e in c.get(f"{path}/timeline")["events"]][-2:])
    for route, body in (
            ("requeue", {"ids": ["main/heir", "orig"]}),
            ("requeue", {"ids": ["orig"], "dependents": True}),
            ("actions", {"action": "requeue",
                         "filter": {"id": "orig", "status": "STOPPED"},
                         "dependents": True})):
        c.post(f"{path}/stop")
        same("both", 2, c.post(f"{API}/tasks/{route}", body)["done"])
        same("in order", "waits for 1 task",
             c.get(f"{API}/tasks/heir")["reason"])
    same("failures without a run stay, each once", 4,
         [e["status"] for e in c.get(f"{API}/tasks/heir/timeline")["events"]
          ].count("FAILED"))
    same("also as runs", [None] * 4,
         [r["start_time"] for r in c.get(f"{API}/tasks/heir?runs=1")["runs"]])
    same("refusals", 3, c.post(f"{API}/tasks/requeue",
                               {"ids": ["orig", "side/orig", "/"]})["failed"])
    for ids in [], [1.5], "orig":
        c.refused("POST", f"{API}/tasks/requeue", {"ids": ids}, "ids")
    c.refused("POST", f"{path}/copy", {"vars": {"moved": "(hidden)"}}, "task")
    for id in "heir", "twin", "orig":
        c.call("DELETE", f"{API}/tasks/{id}", wanted=200)
    c.post(f"{API}/groups/main/resume")


def graphs():
    queue(function="nap", id="p", args=["60"], start_time="+1h")
    queue(function="echo", id="k", args=["x"], depends_on=["p"])
    g = c.get(f"{API}/tasks/k/graph")
    same("nodes", ["p", "k"], [n["id"] for n in g["nodes"]])
    same("parents", ["main/p"], g["nodes"][1]["parents"])
    c.get(f"{API}/tasks/k/graph?limit=1", 409)
    check("p" in c.get(f"{API}/tasks/k/why")["reason"])


def workflows():
    path = f"{API}/tasks/flow"
    queue(function="order", id="flow")
    until("it waits", lambda: c.get(path)["reason"] == "waits for a signal")
    steps = c.get(f"{path}/steps")["steps"]
    same("steps", ["COMPLETED", "COMPLETED", "WAITING"],
         [s["status"] for s in steps])
    same("hidden", {"paid": 7, "password": "(hidden)"},
         hiding.get(f"{path}/steps")["steps"][0]["result"])
    same("a plain task", [], c.get(f"{API}/tasks/k/steps")["steps"])
    queue(function="order", id="silent", start_time="+1h")
    c.post(f"{API}/tasks/silent/stop", {})
    check(b"event: end" in c.get(f"{API}/tasks/silent/follow").body, "its end")
    c.send("DELETE", f"{API}/tasks/silent")
    found = c.get(f"{API}/workflows?function=order")
    same("only the workflow is counted", [("order", 1, 0)],
         [(f["function"], f["waiting"], f["completed"])
          for f in found["functions"]])
    same("with the step at which it stands",
         [("flow", "waiting", "approval", 3)],
         [(w["task"]["id"], w["state"], w["step"]["name"], w["steps"])
          for w in found["workflows"]])
    same("another state", [],
         c.get(f"{API}/workflows?state=failed")["workflows"])
    c.refused("GET", f"{API}/workflows?state=broken", None, "state")
    same("another name", "approval",
         c.post(f"{path}/signal", {"name": "other"})["waits_for"])
    c.refused("POST", f"{path}/signal", {"name": 1}, "name")
    for data in ("first", "second"):
        c.post(f"{path}/signal", {"name": "approval", "data": data})
        until("it ends", lambda: c.get(path)["status"] in ENDED)
        same("result", [7, data, [], "a", "b"], ended("flow")["result"])
        c.post(f"{path}/requeue", {"from_step": "none"}, 400)
        c.post(f"{path}/requeue", {"from_step": "approval"})
    c.post(f"{path}/stop")
    until("it is stopped", lambda: c.get(path)["status"] in ENDED)
    c.call("DELETE", path)


def bulk():
    lines, bad = [], {}
    for i in range(5000):
        task = {"function": "echo", "id": f"b{i}", "args": [f"{i} {EVIL}"],
                "group_name": "bulk", "start_time": "+1h",
                "tags": ["even" if i % 2 == 0 else "odd"]}
        if i % 500 == 250:
            task["timeout"] = -1
            bad[i] = "timeout"
        elif i % 500 == 251:
            task["depends_on"] = ["no-such"]
            bad[i] = "depends_on"
        elif i == 1999:
            task["id"] = "b0"  # there, and not the same
            bad[i] = "id"
        elif i == 2999:
            task["id"] = "b2998"  # a line before
            bad[i] = "id"
        lines.append(json.dumps(task))
    lines[4321], bad[4321] = "{nonsense", "task"
    lines[4322], bad[4322] = "7", "task"
    text = "\n".join(lines) + "\n\n\r\n"
    begin = time.monotonic()
    a = c.post(f"{API}/tasks/bulk", text, type=LINES)
    took = time.monotonic() - begin
    answers = [json.loads(x) for x in a.body.splitlines()]
    same("lines", 5000, len(answers))
    for i, one in enumerate(answers):
        if i in bad:
            check(one["id"] is None and bad[i] in one["errors"], i, one)
        else:
            same(f"line {i}", {"id": f"b{i}", "errors": {}}, one)
    good = 5000 - len(bad)
    g = c.get(f"{API}/groups/bulk")
    same("queued", good, g["queued"])
    same("scheduled", good, g["scheduled"])
    again = c.post(f"{API}/tasks/bulk", text, type=LINES)
    same("the same again", a.body, again.body)
    same("and no more", good, c.get(f"{API}/groups/bulk")["queued"])
    same("nothing", b"", c.post(f"{API}/tasks/bulk", "\n\n", type=LINES).body)
    a = c.call("POST", f"{API}/tasks/bulk?x=1", text, 400, type=LINES)
    check("x" in a["errors"], a.body)
    print(f"   5,000 lines took {took:.2f} s")
    return good


def pages(good):
    def walk(query):
        ids, cursor, calls = [], None, 0
        while True:
            more = f"&cursor={quoted(cursor)}" if cursor else ""
            # A thousand tasks of one kind need no second look each.
            a = (c.send("GET", f"{API}/tasks?{query}{more}") if more else
                 c.get(f"{API}/tasks?{query}"))
            same("status", 200, a.status)
            ids += [t["id"] for t in a["tasks"]]
            cursor = a["cursor"]
            calls += 1
            check(calls < 200, query, "does not end")
            if cursor is None:
                return ids
    for limit in (300, 999):
        ids = walk(f"group_name=bulk&limit={limit}")
        same("all", good, len(ids))
        same("each once", good, len(set(ids)))
    check(len(c.get(f"{API}/tasks?group_name=bulk&limit=1")["tasks"]) <= 1)
    odd = walk("group_name=bulk&tag=odd&limit=1000")
    check(all(int(x[1:]) % 2 for x in odd) and len(odd) > 2400, len(odd))
    same("by text", {"b4999"}, set(walk("group_name=bulk&text=4999+%3Cscript")))
    same("by id", ["b17"], walk("id=b17&group_name=bulk"))
    check("f" in walk("status=FAILED,TIMEOUT&error=broken"))
    same("none", [], walk("group_name=bulk&status=RUNNING"))
    same("failed now", len(walk("group_name=main&status=FAILED,TIMEOUT")),
         c.get(f"{API}/groups/main/failed")["count"])
    for path, name in (("tasks", "status"), ("tasks", "tag"),
                       ("autoscale", "group_name"),
                       ("events/stream", "group_name")):
        a = c.send("GET", f"{API}/{path}?{name}=TIMEOUT&{name}=FAILED")
        same("repeated", (400, [name]), (a.status, list(a["errors"])))
    for cursor in ("x", "0", "-1", quoted(EVIL), "%F0%9F%98%80", "a" * 3000,
                   "eyJ4IjoxfQ", "1:2:3:4:5:6:7:8", "99999999999999999999"):
        a = c.get(f"{API}/tasks?cursor={cursor}", wanted=400)
        same("type", "urn:stint:invalid", a["type"])
    for bad in ("status=NOPE", "from=soon", "until=20261225",
                f"group_name={quoted(EVIL)}"):
        c.get(f"{API}/tasks?{bad}", wanted=400)


def actions(good):
    url = f"{API}/tasks/actions"

    def steps(**body):
        total, calls, cursor = {"matched": 0, "done": 0, "failed": 0}, 0, None
        while True:
            a = c.post(url, dict(body, cursor=cursor))
            for name in total:
                total[name] += a[name]
            cursor, calls = a["cursor"], calls + 1
            check(calls < 200, body, "does not end")
            if cursor is None:
                return total, calls
    bulk = {"group_name": "bulk"}
    odd = {"group_name": "bulk", "tag": "odd"}
    c.post(url, {"action": "delete", "filter": dict(bulk, until=3600)}, 400)
    for body, field in [
            ({}, "action"), ({"action": "x", "filter": {}}, "action"),
            ({"action": "stop"}, "filter"),
            ({"action": "stop", "filter": 1}, "filter"),
            ({"action": "stop", "filter": {"grup": "x"}}, "grup"),
            ({"action": "stop", "filter": {"id": 1.5}}, "id"),
            ({"action": "enable", "filter": {}, "dry_run": 1}, "dry_run"),
            ({"action": "stop", "filter": {}, "priority": 1}, "priority"),
            ({"action": "priority", "filter": bulk}, "priority"),
            ({"action": "priority", "filter": bulk, "priority": 101},
             "priority"),
            ({"action": "requeue", "filter": bulk, "reset": "yes"}, "reset")]:
        c.refused("POST", url, body, field)
    for field in ("status group_name function id task_name tag batch error "
                  "error_digest limit_key waits_for kind text from until "
                  "scheduled").split():
        for empty in "", None, False:
            body = {"action": "delete", "filter": {**bulk, field: empty}}
            c.refused("POST", url, body, field)
    for empty in "", None:
        c.refused("POST", f"{API}/groups/bulk/purge", {"status": empty},
                  "status")
    c.post(url, {"action": "stop", "filter": bulk, "cursor": "x"}, 400)
    c.post(url, {"action": "stop", "filter": {"status": "NOPE"}}, 400)
    total, _ = steps(action="stop", filter=odd, dry_run=True)
    n = total["matched"]
    check(n > 2400 and total["done"] == 0, total)
    same("untouched", good, c.get(f"{API}/groups/bulk")["queued"])
    total, calls = steps(action="stop", filter=odd)
    same("stopped", {"matched": n, "done": n, "failed": 0}, total)
    check(calls > 5, "in steps")
    same("left", good - n, c.get(f"{API}/groups/bulk")["queued"])
    c.post(url, {"action": "stop", "filter": dict(odd, status="STOPPED")}, 400)
    few = dict(bulk, id_prefix="b11", status="STOPPED")
    total, _ = steps(action="requeue", filter=few)
    check(total["done"] > 0 and total["failed"] == 0, total)
    total, _ = steps(action="disable", filter=dict(bulk, id_prefix="b22"))
    check(total["done"] > 0, total)
    check(c.get(f"{API}/groups/bulk")["disabled"] == total["done"])
    for action in ("enable", "run-now"):
        total, _ = steps(action=action, filter=dict(bulk, id_prefix="b22"))
        check(total["done"] > 0 and total["failed"] == 0, action, total)
    total, _ = steps(action="priority", filter=dict(bulk, id_prefix="b22"),
                     priority=9)
    same("priority", 9, c.get(f"{API}/tasks/b22?group_name=bulk")["priority"])
    left = c.get(f"{API}/groups/bulk")["queued"]
    c.refused("POST", f"{API}/groups/bulk/purge", {"status": "RUNNING"},
              "status")
    c.refused("POST", f"{API}/groups/bulk/purge", {"status": "QUEUED,FAILED"},
              "status")
    same("counted", left, sum_steps("bulk", dry_run=True)["matched"])
    same("purged", left, sum_steps("bulk")["done"])
    sum_steps("bulk", status="STOPPED")
    g = c.get(f"{API}/groups/bulk")
    same("nothing is left", (0, 0), (g["queued"], g["retained"]))


def sum_steps(group, **body):
    total, cursor, calls = {"matched": 0, "done": 0, "failed": 0}, None, 0
    while True:
        a = c.post(f"{API}/groups/{group}/purge", dict(body, cursor=cursor))
        for name in total:
            total[name] += a[name]
        cursor, calls = a["cursor"], calls + 1
        check(calls < 200, "purge does not end")
        if cursor is None:
            return total


def groups():
    c.post(f"{API}/groups/side/pause")
    same("paused", True, c.get(f"{API}/groups/side")["paused"])
    queue(function="echo", id="s", args=["x"], group_name="side")
    check("paused" in c.get(f"{API}/tasks/s/why")["reason"])
    same("it waits", "QUEUED",
         c.get(f"{API}/tasks/s/wait?timeout=0")["status"])
    c.post(f"{API}/groups/side/resume", "{}")
    same("it runs", "COMPLETED", ended("s", "side")["status"])
    a = c.post(f"{API}/groups/spread/parts", {"parts": 3})
    same("parts", 3, a["parts"])
    queue(function="echo", id="in-parts", group_name="spread")
    same("parts", 3, c.get(f"{API}/groups/spread")["parts"])
    c.post(f"{API}/groups/spread/parts", {"parts": 4}, 409)
    for bad in (0, 257, "3", None):
        c.refused("POST", f"{API}/groups/spread/parts", {"parts": bad},
                  "parts")
    c.post(f"{API}/groups/{quoted(EVIL.replace('/', ''))}/pause", {}, 400)
    names = [g["group_name"] for g in c.get(f"{API}/groups")["groups"]]
    check({"main", "side", "spread"} <= set(names), names)
    o = c.get(f"{API}/overview")
    same("the sum", sum(g["queued"] for g in o["groups"]),
         o["totals"]["queued"])
    for span in ("", "?span=hour", "?span=day", "?span=month"):
        h = c.get(f"{API}/groups/main/history{span}")
        check(h["step_s"] > 0, h.body)
    c.refused("GET", f"{API}/groups/main/history?span=year", None, "span")
    f = {x["function"]: x for x in
         c.get(f"{API}/groups/main/functions")["functions"]}
    check(f["fail"]["failed"] == 1 and f["echo"]["completed"] >= 3, f)


def breaker():
    path = f"{API}/groups/main/breaker"
    same("none", {"failures": 0, "window": 0, "functions": []},
         c.get(path).json)
    for wrong in ({}, {"failures": 1}, {"failures": 1001, "window": 1}):
        c.post(path, wrong, 400)
    c.post(f"{path}/close", {}, 400)
    same("set", 0.5,
         c.post(path, {"failures": 1, "window": 0.5}, 200)["window"])
    queue(function="fail", id="trips")
    ended("trips")
    same("open", [("fail", "open", "trips")],
         [(b["function"], b["state"], b["task_id"])
          for b in c.get(path)["functions"]])
    a = c.post(f"{path}/close", {"function": "fail"}, 200)
    same("closed", "closing", a["functions"][0]["state"])
    same("off", 0, c.post(path, {"failures": 0}, 200)["failures"])


def errors():
    for name in ("e1", "e2"):
        queue(function="nap", id=name, args=["no number"], tags=["grouped"])
        ended(name)
    a = c.get(f"{API}/errors?tag=grouped")
    row, = a["errors"]
    same("one row", [True, "nap", "e2", 2, [0] * 23 + [2]],
         [a["complete"],
          *(row[k] for k in ("function", "id", "count", "hours"))])
    same("they name no limit", [None, 0],
         [row["limit_key"], row["limit_count"]])
    c.call("DELETE", f"{API}/groups/main/limits?limit=shop", None, 200)
    for name, limits in (("e3", ["shop", "shop/a"]),
                         ("e4", ["shop", "shop/b", "shop/b"]),
                         ("e5", ["shop", "shop/b"])):
        queue(function="nap", id=name, args=["no number"], tags=["grouped"],
              limits=limits)
        ended(name)
    # The answer to the first query may still be shared.
    row, = c.get(f"{API}/errors?tag=grouped&function=nap")["errors"]
    same("the key that it hits most", [5, "shop/b", 2],
         [row[k] for k in ("count", "limit_key", "limit_count")])

    def failed():
        return c.get(f"{API}/counts?group_name=main")["counts"][0]["failed"]

    before = failed()
    for name in ("e3", "e4", "e5"):
        c.call("DELETE", f"{API}/tasks/{name}")
    same("deleted tasks are not counted", before - 3, failed())


def trends():
    def echo():
        return next(f for f in c.get(f"{API}/functions")["functions"]
                    if (f["group_name"], f["function"]) == ("main", "echo"))

    known = next(f["completed"]
                 for f in c.get(f"{API}/groups/main/functions")["functions"]
                 if f["function"] == "echo")
    until("the broker has the total",
          lambda: echo()["total"]["completed"] >= known)
    before = echo()
    for name in ("t1", "t2"):
        queue(function="echo", id=name, args=[name])
        ended(name)
    until("it has the new runs",
          lambda: echo()["total"]["completed"] >= known + 2)
    after = echo()
    same("the hour has grown as the total has",
         after["total"]["completed"] - before["total"]["completed"],
         after["hour"]["completed"] - before["hour"]["completed"])
    same("its minutes add up", after["hour"]["completed"],
         sum(m["completed"] for m in after["minutes"] if m))
    check(0 < after["recent"]["run_p50_s"] <= after["recent"]["run_p95_s"],
          after)


def schedules():
    path = f"{API}/owners/shop/schedules"
    leap = {"id": "leap", "function": "echo", "cronline": "0 3 29 2 *"}

    def sync(wanted=200, **body):
        return c.call("PUT", path, body, wanted=wanted)

    def owned():
        return [s["id"] for s in c.get(f"{API}/schedules")["schedules"]
                if s["owner"] == "shop"]

    same("created", "created", sync(schedules=[leap])["changes"][0]["change"])
    c.refused("PUT", path, {"allow_empty": True}, "schedules")
    c.refused("PUT", path, {"schedules": [dict(leap, id=None)]}, "id")
    sync(400, schedules=[])
    same("listed", ["leap"], owned())
    sync(schedules=[], allow_empty=True)
    same("an earlier list", True, sync(schedules=[leap])["superseded"])
    same("removed", [], owned())
    c.post(f"{API}/owners/shop/forget")
    c.post(f"{API}/owners/shop/forget", wanted=404)
    for action in ("resume", "requeue"):
        c.call("POST", f"{API}/tasks", {
            "id": "each", "function": "unknown", "cronline": "@daily",
            "missed": "all", "start_time": "2020-01-01T00:00:00Z",
            "disabled": True}, wanted=201)
        c.post(f"{API}/tasks/each/stop")
        same("skipped runs are told", "2020-01-01T00:00:00.000Z",
             c.post(f"{API}/tasks/each/{action}")["skips_runs_since"])
        c.call("DELETE", f"{API}/tasks/each")


def batches():
    path = f"{API}/batches/b"
    queue(function="nap", id="b1", args=["no number"], batch="b")
    queue(function="nap", id="b2", args=[0], batch="b", disabled=True)
    same("closed", "closed", c.post(f"{path}/close", {}, 200)["status"])
    c.refused("POST", f"{API}/tasks", {"function": "nap", "batch": "b"},
              "batch")
    ended("b1")
    c.post(f"{path}/requeue", {}, 200)
    ended("b1")
    a = c.post(f"{path}/stop", {}, 200)
    same("counts", ["ended", 2, 1, 1],
         [a[name] for name in ("status", "total", "failed", "stopped")])
    same("it is listed", True,
         c.get(path).json in c.get(f"{API}/batches")["batches"])
    same("its tasks", ["b2"], [t["id"] for t in c.get(
        f"{API}/tasks?batch=b&status=STOPPED&id=b")["tasks"]])
    c.call("DELETE", path, None, 200)
    c.call("GET", path, None, 404)


def sessions():
    path = f"{API}/groups/side/session"
    one = f"{path}?limit=chat/1"
    same("the keys", ["chat/1"],
         [key["session"] for key in c.get(f"{path}s?name=chat")["sessions"]])
    same("the value", {"token": 1}, c.get(one)["result"])
    same("is hidden", {"token": "(hidden)"}, hiding.get(one)["result"])
    c.refused("GET", path, None, "limit")
    c.get(f"{path}?limit=chat", 400)
    c.get(f"{path}s?cursor=7.0", 400)
    same("it is deleted", True, c.call("DELETE", one, None, 200)["deleted"])
    c.get(one, 404)


def limits():
    path = f"{API}/groups/main/limits"
    same("none is set", [], c.get(path)["limits"])
    a = c.call("PUT", path, {"limit": "api", "running": 1, "rate": 9,
                             "per": 0.5}, 200)
    same("what is set", [1, 9, 0.5, None],
         [a["limits"][0][name] for name in ("running", "rate", "per",
                                            "waiting")])
    for id, seconds in (("l1", 600), ("l2", 0)):
        queue(function="nap", id=id, args=[seconds], limits=["api/acme"] * 2)
    same("as it was queued", ["api/acme", "api/acme"],
         c.get(f"{API}/tasks/l2")["limits"])
    # Both tasks wait in the limit's line until a worker has taken the first.
    until("the first runs",
          lambda: c.get(f"{API}/tasks/l1")["status"] == "RUNNING")
    same("it waits", 1, c.get(f"{path}?limit=api/acme")["limits"][0]
         ["tasks_waiting"])
    same("its key is in the backlog", [("api", 1), ("api/acme", 1)],
         [(row["name"], row["tasks"])
          for row in c.get(f"{API}/backlog?group_name=main")["backlog"]
          if row["reason"] == "limit" and row["name"]])
    same("and finds it", ["l2"], [t["id"] for t in c.get(
        f"{API}/tasks?waits_for=limit&limit_key=api/acme")["tasks"]])
    check(c.get(f"{API}/kinds?group_name=main")["kinds"]["due"] >= 1,
          "it is not counted as due")
    c.post(f"{API}/tasks/l1/stop")
    same("it runs", "COMPLETED", ended("l2")["status"])
    c.call("PUT", path, {"limit": "api", "waiting": 1}, 200)
    for name, value in (("running", -1), ("per", 0), ("rate", 10**9 + 1),
                        ("limit", None)):
        c.refused("PUT", path, {"limit": "api", name: value}, name)
    c.call("PUT", path, {"limit": "a b"}, None, 400)
    for verb, paused in (("pause", True), ("resume", None)):
        a = c.call("POST", f"{path}/{verb}", {"limit": "api"}, 200)
        same(verb, paused, a["limits"][0].get("paused"))
        c.refused("POST", f"{path}/{verb}", {}, "limit")
    a = c.call("DELETE", f"{path}?limit=api", None, 200)
    same("nothing is set", None, a["limits"][0]["running"])
    c.refused("DELETE", path, None, "limit")


def events():
    first = c.get(f"{API}/events?limit=5")
    same("a page", 5, len(first["events"]))
    same("the newest", 5, len(c.get(f"{API}/events/newest?limit=5")["events"]))
    cursor, seen = None, []
    for _ in range(100):
        after = f"&after={quoted(cursor)}" if cursor else ""
        a = c.get(f"{API}/events?group_name=main&limit=100{after}")
        if not a["events"]:
            break
        seen += a["events"]
        cursor = a["cursor"]
    check(len(seen) > 20, "events", len(seen))
    same("each once", len(seen), len({e["cursor"] for e in seen}))
    one = [e["verb"] for e in c.get(f"{API}/events?group_name=main&id=one")
           ["events"]]
    same("of one task", ("queue_task", "report"), (one[0], one[-1]))
    for bad in ("after=rubbish", f"after={quoted(EVIL)}",
                f"group_name={quoted(EVIL)}"):
        c.get(f"{API}/events?{bad}", 400)
    t = c.get(f"{API}/tasks/f/timeline")
    same("complete", True, t["complete"])
    same("begins", "queue_task", t["events"][0]["verb"])
    check("broken" in t["events"][-1]["text"], t.body)
    c.post(f"{API}/groups/side/events", {"keep": 100})
    same("on", 100, c.get(f"{API}/groups/side")["events"])
    c.post(f"{API}/groups/side/events", {"keep": 0})
    same("off", 0, c.get(f"{API}/groups/side")["events"])
    queue(function="echo", id="quiet", args=["x"], group_name="side")
    ended("quiet", "side")
    c.get(f"{API}/tasks/quiet/result")
    c.get(f"{API}/tasks/f/result", 409)
    t = c.get(f"{API}/tasks/quiet/timeline")
    same("of its runs", (False, ["start", "report"]),
         (t["complete"], [e["verb"] for e in t["events"]]))
    for bad in (-1, 1000001, "x", None):
        c.refused("POST", f"{API}/groups/side/events", {"keep": bad}, "keep")


def stream():
    """Events as they come, and from where the last one left off."""
    def follow(last, wanted):
        link = http.client.HTTPConnection(c.host, c.port, timeout=120)
        link.request("GET", f"{API}/events/stream?group_name=main",
                     headers={"Last-Event-ID": last})
        r = link.getresponse()
        same("status", 200, r.status)
        same("type", "text/event-stream", r.headers["Content-Type"]
             .split(";")[0])
        id = f"live{wanted}"
        queue(function="echo", id=id, args=[EVIL])
        seen, entry = [], {}
        while True:
            line = r.readline().decode().rstrip("\n")
            name, _, value = line.partition(": ")
            if line and name:
                entry[name] = value
            elif not line and "data" in entry:
                data = json.loads(entry["data"])
                c.judge({"$ref": "#/components/schemas/Event"}, data, line)
                same("its name", entry["event"], data["verb"])
                seen.append((entry["id"], data))
                if data["id"] == id and data["verb"] == "report":
                    link.close()
                    return seen
                entry = {}
    end = c.get(f"{API}/events?group_name=main&after=$")
    same("nothing behind the end", [], end["events"])
    first = follow("main/" + end["cursor"], 3)
    begin = next(x for x, e in first if e["verb"] == "queue_task")
    check(begin.startswith("main/"), begin)
    second = follow(begin, 4)
    ids = [x for x, _ in first]
    missed = ids[ids.index(begin) + 1:]
    same("what was missed", missed,
         [x for x, _ in second][:len(missed)])
    c.seen.setdefault(("GET", f"{API}/events/stream"), set()).add(200)


def id_for():
    same("the id", "order-1-2ru3",
         c.get(f"{API}/id-for?id=order-1&key=acme")["id"])
    c.refused("GET", f"{API}/id-for?id=order-1", None, "key")
    c.get(f"{API}/id-for?id=a+b&key=acme", 400)


def cron():
    a = c.get(f"{API}/cron/next?expression={quoted('0 12 * * 1')}"
              "&timezone=Europe/Rome&from=2026-03-20T00:00:00Z&count=3")
    same("times", ["2026-03-23T11:00:00.000Z", "2026-03-30T10:00:00.000Z",
                   "2026-04-06T10:00:00.000Z"], a["times"])
    same("local", "2026-03-30T12:00:00+02:00", a["local_times"][1])
    c.refused("GET", f"{API}/cron/next", None, "expression")
    for bad in ("expression=x", "expression=61+*+*+*+*",
                "expression=%40daily&timezone=Mars%2FPhobos",
                "expression=%40daily&from=soon",
                "expression=%40daily&from=20261225"):
        c.get(f"{API}/cron/next?{bad}", 400)


def service():
    check(c.get(f"{API}/memory")["used_bytes"] > 100000, "Redis uses no memory")
    c.get("/healthz")
    c.get("/readyz")
    m = c.get("/metrics")
    check(b"stint_up 1" in m.body, m.body)
    a = c.get(f"{API}/autoscale?group_name=main&target_s=10&min=2")
    check(a["recommended"] >= 2, a.body)
    c.get(f"{API}/autoscale")
    c.get(f"{API}/autoscale?target_s=0", 400)
    c.post("/login", {"user": "x", "password": "y"}, 409)
    same("no worker has a release", [], c.get(f"{API}/releases")["releases"])
    check(c.get(f"{API}/audit")["entries"], "changes are recorded")
    d = c.get(f"{API}/doctor")
    c.get(f"{API}/troubles")
    check(len(d["findings"]) > 5, d.body)
    f = c.get(f"{API}/fsck")
    same("faults", [], f["faults"])
    check(f["checked"] > 5, f.body)
    same("quarantine", [], c.get(f"{API}/quarantine")["entries"])


def workers():
    rows = c.get(f"{API}/workers")["workers"]
    same("names", {"one", "two"}, {w["shown"] for w in rows})
    check("echo" in rows[0]["functions"].split(","))
    for verb in ("disable", "resume", "terminate", "kill"):
        url = f"{API}/workers/{verb}"
        c.refused("POST", url, {}, "worker")
        c.refused("POST", url, {"limit": 0}, "worker")
        c.refused("POST", url, {"limit": -1}, "limit")
        c.refused("POST", url, {"worker": 1}, "worker")
        c.refused("POST", url, {"all": "yes"}, "all")
        c.post(url, {"worker": "nobody"}, 404)
        c.post(url, {"worker": EVIL}, 404)

    def is_now(name, status):
        return any(w["shown"] == name and w["status"] == status
                   for w in c.get(f"{API}/workers")["workers"])
    told = c.post(f"{API}/workers/disable", {"worker": "one"})["workers"]
    check(len(told) == 1 and told[0].startswith("one."), told)
    until("disabled", lambda: is_now("one", "DISABLED"))
    same("all", 2, len(c.post(f"{API}/workers/resume", {"all": True})
                       ["workers"]))
    until("resumed", lambda: is_now("one", "ACTIVE"))
    c.post(f"{API}/workers/terminate", {"worker": "one"})
    c.post(f"{API}/workers/kill", {"group_name": "main", "worker": "two"})


def covered():
    """Every operation was seen done, and refused if it can be."""
    for template, methods in c.doc["paths"].items():
        if not template.startswith(API):
            continue
        for method in methods:
            seen = c.seen.get((method.upper(), template), set())
            check(any(s < 300 for s in seen), method, template,
                  "was never done", seen)
    return len(c.seen), sum(len(s) for s in c.seen.values())


def timed(test, *args):
    begin = time.monotonic()
    test(*args)
    print(f"ok {test.__name__} ({time.monotonic() - begin:.2f} s)")


def main():
    begin = time.monotonic()
    for test in (about, one_task, files_as_people_save_them,
                 deleted_while_somebody_waits, every_option, unique_tasks,
                 declared_and_edited,
                 the_same_again, bad_tasks, sizes_and_types, wrong_methods,
                 names_not_known,
                 numbers_out_of_bounds, no_such_task, waiting,
                 errors_and_results, changes, graphs, workflows):
        timed(test)
    timed(errors)
    timed(trends)
    good = bulk()
    for test in (pages, actions):
        timed(test, good)
    for test in (groups, batches, breaker, limits, events, stream, cron, id_for,
                 copied_and_requeued, repeated_actions, many_results, sessions,
                 schedules, service, workers):
        timed(test)
    print("ok all: %d operations, %d kinds of answers" % covered(),
          f"in {time.monotonic() - begin:.1f} s")


main()
