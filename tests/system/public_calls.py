# SPDX-License-Identifier: MIT
"""Holds the verbs add, show and counts against the vectors and the command
line. A worker for the group main must run. Run: public_calls.py SOCKET."""
import hashlib
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import time
import unittest

from verb_calls import ROOT, Redis, Refusal

redis = Redis(sys.argv.pop())
NEEDS_CLIENT = re.compile("needs a client|only a client|^TOOBIG")


def vectors(name):
    return json.loads((ROOT / "tests/vectors" / name).read_text())


def stint(*words):
    return subprocess.run([os.environ["STINT"], *words], check=True, text=True,
                          capture_output=True).stdout.strip()


def fcall(verb, group, *arguments):
    return redis.command("FCALL", "stint_" + verb, "1", "{stint:%s}" % group,
                         *arguments)


def add(group="main", function="f", **options):
    return fcall("add", group, json.dumps({"function": function, **options},
                                          separators=(",", ":")))


def show(id, group="main"):
    return json.loads(fcall("show", group, id))


def refusal(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except Refusal as why:
        return str(why)
    return ""


def wait_for(id, is_there):
    deadline = time.monotonic() + 120
    while not is_there(show(id)):
        assert time.monotonic() < deadline, show(id)
        time.sleep(0.05)


def stored(key, id):
    record = redis.command("HGET", key + ":state", id) or ""
    rules = [word for word in record.split()[7:] if word.split("=")[0] not in
             ("begin", "queued", "expire", "since", "slot", "turn")]
    return sorted(rules), redis.command("HGET", key + ":task", id)


class Add(unittest.TestCase):
    def test_the_vectors_of_all_clients(self):
        n_queued = 0
        for i, v in enumerate(vectors("queue_task.json")):
            text = v.get("json") or json.dumps(
                v.get("task"), separators=(",", ":"), ensure_ascii=False)
            ours, theirs = ("{%s%d:%s}" % (who, i, v.get("group", "main"))
                            for who in "ab")
            with self.subTest(v["name"]):
                if v["name"].startswith("a small number"):  # Clients warn.
                    self.assertIn("start_time: is before 1990",
                                  refusal(fcall, "add", "t", text))
                    continue
                try:
                    id = redis.command("FCALL", "stint_add", "1", ours, text)
                except Refusal as why:
                    if not NEEDS_CLIENT.search(str(why)) and \
                            not str(why).startswith("NOTFOUND depends_on"):
                        self.assertTrue(
                            any(name[:32] in str(why) or "task:" in str(why)
                                for name in v.get("errors", ())), why)
                    continue
                self.assertNotIn("errors", v)
                reply = redis.command("FCALL", "stint_queue_task", "1", theirs,
                                      "1", "0", "0", id, *v["args"][1:])
                self.assertEqual(reply[1:], [])
                (rules, task), wanted = stored(ours, id), stored(theirs, id)
                self.assertEqual(rules, wanted[0])
                if task != wanted[1]:  # The arguments keep their spelling.
                    self.assertRegex(task, '^\\S+ {"(args|vars)"')
                    self.assertEqual(*(json.loads(t.partition(" ")[2])
                                       for t in (task, wanted[1])))
                n_queued += 1
        self.assertGreater(n_queued, 80)

    def test_the_vectors_of_times(self):
        for v in vectors("times.json"):
            with self.subTest(v):
                given = v.get("text", v.get("written"))
                if v.get("error") or given == "007":  # It is in 1970.
                    self.assertIn("start_time",
                                  refusal(add, "t", start_time=given))
                    continue
                id = add("t", start_time=given, retry_failed=1)
                rules = dict(word.split("=") for word in redis.command(
                    "HGET", "{stint:t}:state", id).split()[7:])
                now = v.get("relative") and rules.get("queued", rules["begin"])
                self.assertEqual(int(rules["begin"]) - int(now or 0), v["ms"])
                if "written" in v and v["ms"]:
                    self.assertEqual(show(id, "t")["start_time"], given)

    def test_arguments_are_stored_byte_for_byte(self):
        args = '[ 9007199254740993, 1.10, "\\u00fc\\"]" ]'
        id = fcall("add", "t", '{"args": %s, "function": "f"}' % args)
        self.assertIn('"args":%s,' % args, fcall("show", "t", id))

    def test_it_is_safe_to_repeat(self):
        self.assertEqual([add("t", id="once", args=[1]) for _ in "12"],
                         ["once"] * 2)
        self.assertRegex(refusal(add, "t", id="once", args=[2]), "^EXISTS id")

    def test_a_unique_task_is_found_from_the_command_line(self):
        args = [1.5e-7, {"b": "ü\n", "a": [10.0, None]}]
        id = add("t", args=args, unique=True)
        self.assertEqual(stint("queue-task", "f", "--group", "t", "--unique",
                               "--args", json.dumps(args)), id)

    def test_what_needs_a_client(self):
        for options in ({"cronline": "* * * * *"}, {"depends_on": ["other/a"]},
                        {"sealed": "1.a"}, {"batch": "b"}, {"durability": 2},
                        {"args": [0] * 2000}, {"args": ["x" * 40000]}):
            self.assertIn("use stint queue-task", refusal(add, **options))

    def test_a_group_with_parts(self):
        stint("group", "wide", "--parts", "4")
        self.assertRegex(refusal(add, group_name="wide"), "^KEY {stint:wide} ")
        parts = set()
        for options in ({"id": "a"}, {"id": "b"}, {"id": "c"}, {"unique": "k"},
                        {"unique": "l"}, {"unique": "m"}, {}):
            why = refusal(add, "wide~1", **options)
            part = re.match("KEY {stint:(.*)} ", why)[1] if why else "wide~1"
            id = add(part, **options)
            parts.add(part)
            self.assertEqual(show(id, part)["id"], id)
            self.assertIn("QUEUED", stint("task-status", id, "--group", "wide"))
        self.assertGreater(len(parts), 2)
        self.assertRegex(refusal(show, id, "wide"), "^KEY {stint:wide~1} ")
        self.assertEqual(json.loads(fcall("counts", "wide"))["parts"], 4)

    def test_queue_task_refuses_what_would_never_run_as_meant(self):
        def queue(key, *times):
            return redis.command("FCALL", "stint_queue_task", "1", key, "1",
                                 "0", "0", "lost", "f", *times, "", "{}")

        for key in "main", "stint:main", "{stint}":
            self.assertIn("{stint:main}", refusal(queue, key, "+0", ""))
        self.assertEqual(queue("{stint:t}", "1800000000", "")[2:4],
                         ["INVALID", "start_time"])
        self.assertEqual(queue("{stint:t}", "+0", "1800000000")[2:4],
                         ["INVALID", "stop_time"])

    def test_it_accepts_json_and_nothing_else(self):
        """Damages JSON at random, and asks Python's parser."""
        def strict(pairs):
            if len(dict(pairs)) < len(pairs):
                raise ValueError
            return dict(pairs)

        whole = ('[{"a":[1,-2.5e3,true],"b":"ü\\"\\\\\\ud83d\\ude00😀"},'
                 'null,{},[]]')
        chance = random.Random(45)
        for _ in range(int(os.environ.get("STINT_TEST_FUZZ", "2000"))):
            text = list(whole)
            for _ in range(chance.randint(1, 2)):
                at = chance.randrange(len(text))
                text[at:at + chance.randint(0, 2)] = chance.choice(
                    ["", *'[]{}",:\\ 0a-.eu\t'])
            args = "".join(text)
            try:
                value = json.loads(args, object_pairs_hook=strict)
                json.dumps(value, ensure_ascii=False, allow_nan=False).encode()
            except ValueError:
                value = None
            try:
                id = fcall("add", "fuzz", '{"function":"f","args":[%s]}' % args)
            except Refusal as why:
                self.assertIsNone(value, (args, why))
                self.assertRegex(str(why), "^INVALID (task|.*unknown option)")
            else:
                self.assertEqual(show(id, "fuzz")["args"], json.loads(
                    "[%s]" % args, object_pairs_hook=strict), args)

    def test_evalsha(self):
        scripts = pathlib.Path(os.environ["STINT"]).parent / "lua"
        for verb, arguments, wanted in (
                ("add", ['{"function":"f","id":"sha"}'], "sha"),
                ("show", ["sha"], '"QUEUED"'), ("counts", [], '"queued":1,')):
            text = (scripts / f"{verb}.lua").read_text()
            redis.command("SCRIPT", "LOAD", text)
            self.assertIn(wanted, redis.command(
                "EVALSHA", hashlib.sha1(text.encode()).hexdigest(), "1",
                "{stint:sha}", *arguments))


class Show(unittest.TestCase):
    maxDiff = None

    def compare(self, id, group="main"):
        theirs = json.loads(stint("task-status", id, "--group", group, "--json",
                                  "--output"))
        ours = show(id, group)
        for one in ours, theirs:  # The time to a start goes on.
            one["reason"] = re.sub(r"^(due in \d+ \w+).*", r"\1", one["reason"])
        self.assertEqual(ours, theirs)

    def test_tasks_that_wait(self):
        stint("limit", "none", "--running", "1", "--group", "s")
        stint("queue-task", "f", "--id", "cron", "--group", "s", "--cronline",
              "0 0 29 2 *", "--timezone", "Europe/Rome", "--missed", "all")
        self.compare("cron", "s")
        for options in (
                {}, {"start_time": "+90h"}, {"disabled": True},
                {"depends_on": ["cron"], "on_dependency": "run"},
                {"limits": ["none/a"]}, {"limits": ["none/a"], "tags": ["x"]},
                {"unique": 'a"b', "unique_for": 0.5, "on_duplicate": "replace"},
                {"id": "all", "vars": {"a": {"]": "}"}}, "task_name": "Ü",
                 "timeout": 2.5, "priority": -3, "immediate": True,
                 "repeats": 0, "period": 0.25, "retry_backoff": 1.5,
                 "stop_time": "+1w", "sync_output": 1, "result_ttl": 1e9}):
            with self.subTest(options):
                self.compare(add("s", **options), "s")

    def test_tasks_that_have_run(self):
        for function, options, is_there in (
                ("echo", {}, lambda t: t["status"] == "COMPLETED"),
                ("echo", {"repeats": 2, "period": 324000},
                 lambda t: t["times_run"]),
                ("echo", {"broadcast": True},
                 lambda t: t["status"] == "COMPLETED"),
                ("fail", {}, lambda t: t["status"] == "FAILED"),
                ("fail", {"retry_failed": 1, "retry_delay": 324000},
                 lambda t: t["times_failed"]),
                ("nobody", {}, lambda t: "knows" in t["reason"]),
                ("long", {"id": "long"}, lambda t: t["status"] == "RUNNING")):
            with self.subTest(function, **options):
                id = add("main", function, args=['{"a": "ü"}'], **options)
                wait_for(id, is_there)
                self.compare(id)
        stint("stop-task", "long")
        wait_for("long", lambda t: t["status"] == "STOPPED")
        self.compare("long")

    def test_refusals(self):
        self.assertRegex(refusal(show, "nothing"), "^NOTFOUND")
        self.assertRegex(refusal(show, "s/a"), "^KEY {stint:s} ")
        id = stint("queue-task", "f", "--group", "s", "--args",
                   json.dumps([""] * 7000))
        self.assertRegex(refusal(show, id, "s"), "^TOOBIG")

    def test_counts(self):
        add("c")
        add("c", disabled=True)
        stint("queue-task", "f", "--group", "c", "--start-time", "+1h")
        ours = json.loads(fcall("counts", "c"))
        theirs = json.loads(stint("stats", "--group", "c", "--json"))
        self.assertLessEqual(ours.pop("oldest_due_ms"),
                             theirs.pop("oldest_due_ms"))
        self.assertEqual(ours, theirs)


unittest.main()
