# SPDX-License-Identifier: MIT
"""Holds the public verbs against the vectors and the command
line. A worker for the group main must run. Run: public_calls.py SOCKET."""
import hashlib
import itertools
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
NEEDS_MORE = re.compile("takes further calls|^TOOBIG")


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


def ending(id, group="main"):
    """Waits as docs/guides/clients.md says."""
    while True:
        answer = json.loads(fcall("result", group, id, "4711"))
        if answer["ended"]:
            return answer
        assert redis.command("BZPOPMIN", "{stint:%s}:inbox:4711" % group, "120")


def queue(group, tasks, **request):
    """Queues lists of four words as docs/guides/clients.md says."""
    key, ids, left = "{stint:%s}" % group, {}, list(enumerate(tasks))
    while left:
        answer = json.loads(redis.command(
            "FCALL", "stint_queue", "1", key, json.dumps(request),
            *(word for _, task in left[:250] for word in task)))
        assert "refused" not in answer and "needs" not in answer, answer
        ids.update((i, id) for (i, _), id in zip(left, answer["ids"]) if id)
        left = [one for one in left if one[0] not in ids]
        key, request["cursor"] = answer["key"], answer.get("cursor")
    return [ids[i] for i in range(len(tasks))]


def stored(key, id):
    record = redis.command("HGET", key + ":state", id) or ""
    rules = [word for word in record.split()[7:] if word.split("=")[0] not in
             ("begin", "queued", "expire", "since", "slot", "turn", "dropped")]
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
                try:
                    id = redis.command("FCALL", "stint_add", "1", ours, text)
                except Refusal as why:
                    is_local = "timezone" in text and "_time: " in str(why)
                    if not NEEDS_MORE.search(str(why)) and not is_local and \
                            not str(why).startswith("NOTFOUND depends_on"):
                        self.assertTrue(
                            any(name[:32] in str(why) or "task:" in str(why)
                                for name in v.get("errors", ())), why)
                    continue
                if "cronline" in text and (  # A worker finds these out.
                        "now_ms" in v or v["name"] == "no such zone"):
                    continue
                self.assertNotIn("errors", v)
                if "batch" in text:  # See test_batches.
                    continue
                reply = redis.command("FCALL", "stint_queue_task", "1", theirs,
                                      "1", "0", "0i", id, *v["args"][1:])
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

    def test_a_repeated_call_does_not_replace_its_own_task(self):
        task = [json.dumps({"function": "long", "unique": "repeated",
                            "on_duplicate": "replace"}), "0" * 26, "", ""]
        first = fcall("queue", "main", "{}", *task)
        id = json.loads(first)["ids"][0]
        self.addCleanup(stint, "stop-task", id)
        wait_for(id, lambda task: task["status"] == "RUNNING")
        self.assertEqual(fcall("queue", "main", "{}", *task), first)
        self.assertNotIn("origin=", redis.command("HGET", "{stint:main}:state",
                                                  id))

    def test_a_unique_task_is_found_from_the_command_line(self):
        args = [1.5e-7, {"b": "ü\n", "a": [10.0, None]}]
        id = add("t", args=args, unique=True)
        self.assertEqual(stint("queue-task", "f", "--group", "t", "--unique",
                               "--args", json.dumps(args)), id)

    def test_what_one_call_cannot_do(self):
        for options in {"durability": 2}, {"durability": "replicas=1"}:
            self.assertIn("use stint_queue", refusal(add, **options))
        for args in [0] * 2000, ["x" * 40000]:
            self.assertIn("as a body", refusal(add, args=args))

    def test_a_body_may_be_large(self):
        body = json.dumps({"args": ["x" * 40000], "vars": {"a": 1}})
        id = fcall("add", "t", '{"function":"f","timeout":2}', body)
        task = show(id, "t")
        self.assertEqual((task["args"], task["vars"], task["timeout"]),
                         (["x" * 40000], {"a": 1}, 2))

    def test_a_body_that_is_no_json_fails_only_its_task(self):
        id = fcall("add", "main", '{"function":"echo"}', '{"args":[1}')
        self.assertEqual(ending(id)["status"], "FAILED")

    def test_the_vectors_of_cronlines(self):
        for v in vectors("cron.json"):
            with self.subTest(v["expression"]):
                why = refusal(add, "cron", cronline=v["expression"])
                self.assertEqual(why[:17], "INVALID cronline:" * ("error" in v))

    def test_it_takes_the_cronlines_that_workers_take(self):
        words = ["*", "*", "*", "1", "0", "7", "31", "30", "2", "60", "L",
                 "feb", "SUN", "sat", "-", "/", ",", "007"]
        chance = random.Random(105)
        for _ in range(150):
            fields = ["*"] * 5
            for i in chance.sample(range(5), chance.randint(1, 2)):
                fields[i] = chance.choice(words) + chance.choice(
                    ["", *(sign + one for sign in "-/," for one in words[2:])])
            line = " ".join(fields)
            theirs = subprocess.run(
                [os.environ["STINT"], "cron", "next", "--", line],
                capture_output=True, check=False)
            self.assertEqual(bool(refusal(add, "cron", cronline=line)),
                             theirs.returncode != 0, line)

    def test_a_worker_finds_the_first_match(self):
        for options in ({}, {"start_time": "+300w"}, {"broadcast": True},
                        {"depends_on": [add("main", "echo", args=[1])]}):
            options.update(cronline="30 4 29 2 *", timezone="Europe/Rome")
            with self.subTest(options):
                id = add("main", "fail", **options)
                wait_for(id, lambda t: "-02-29T03:30" in t["next_run_time"])
                task = show(id)
                self.assertEqual((task["status"], task["times_failed"]),
                                 ("QUEUED", 0))
                self.assertGreater(task["next_run_time"], task["start_time"])
        id = add("main", "echo", args=[1], cronline="0 0 1 1 *", repeats=1,
                 start_time="2020-01-01T00:00:00Z")
        self.assertEqual(ending(id)["outcome"], {"output": "1\n"})

    def test_parents_in_other_groups(self):
        stint("group", "far", "--parts", "3")
        parents = [add(f"far~{i}", disabled=True) for i in (1, 2)]
        done = add("main", "echo", args=[1])
        ending(done)
        id = add("near", depends_on=["far/" + parents[0], parents[1], done])
        self.assertEqual(show(id, "near")["depends_on"],
                         [*("far/" + one for one in parents), "main/" + done])
        self.assertEqual(show(id, "near")["reason"], "waits for 2 tasks")
        for name in "nobody", "far/nobody":
            self.assertEqual(refusal(add, "near", depends_on=[name]),
                             "NOTFOUND depends_on: there is no task " + name)
        for group in "near1", "near2":
            add(group, id="twice")
        self.assertIn("say GROUP/ID", refusal(add, depends_on=["twice"]))

    def test_batches(self):
        member = add("members", batch="b3")
        last = add("main", "echo", args=[1], after_batch="b3")
        self.assertEqual(show(member, "members")["batch"], "b3")
        self.assertIn("cycle", refusal(add, "members", batch="b3",
                                       depends_on=["main/" + last]))
        add("members", batch="b4", after_batch="b3")
        self.assertIn("cycle", refusal(add, batch="b3", after_batch="b4"))
        stint("batch", "b3", "--close")
        self.assertRegex(refusal(add, batch="b3"), "^STATE batch")
        answer = fcall("queue", "main", '{"from_run":true}',
                       '{"function":"echo","batch":"b3"}', "",
                       '{"args":[1]}', "")
        self.assertEqual(len(json.loads(answer)["ids"]), 1)
        self.assertEqual(json.loads(stint("batch", "b3", "--json"))["total"], 2)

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

    def test_each_public_function_has_a_description(self):
        library = redis.command("FUNCTION", "LIST", "LIBRARYNAME", "stint")[0]
        described = {
            f[1]: f[3] for f in library[library.index("functions") + 1] if f[3]
        }
        self.assertEqual(
            set(described),
            {
                "stint_" + path.stem
                for path in ROOT.glob("lua/verbs/public/*.lua")
            },
        )
        for text in described.values():
            self.assertRegex(text, r"^[A-Z][^.]+\. Arguments: \S")

    def test_workers(self):
        def page(key, *cursor):
            return json.loads(
                redis.command("FCALL_RO", "stint_workers", "1", key, *cursor)
            )

        (ours,) = page("{stint:main}")["workers"]
        (theirs,) = map(json.loads, stint("workers", "--json").splitlines())
        for name in "name", "status", "groups", "concurrency", "troubles":
            self.assertEqual(ours[name], theirs[name])
        self.assertEqual(page("{stint:mai}"), {"workers": [], "cursor": None})
        for i in range(60):
            redis.command(
                "ZADD", "{many}:leases", str(10**12 + i // 2), f"w{i}"
            )
            redis.command(
                "HSET",
                "{many}:workers",
                f"w{i}",
                '{"status":"ACTIVE","running":2}',
            )
        seen, cursor = [], []
        while cursor != [None]:
            answer = page("{many}", *cursor)
            seen, cursor = seen + answer["workers"], [answer["cursor"]]
        redis.command("DEL", "{many}:leases", "{many}:workers")
        self.assertCountEqual(
            [w["name"] for w in seen], [f"w{i}" for i in range(60)]
        )
        self.assertEqual(
            {(w["status"], w["running"]) for w in seen}, {("DEAD", 0)}
        )
        self.assertRegex(refusal(page, "{stint}", "x"), "^INVALID cursor")
        self.assertRegex(refusal(page, "stint"), "^INVALID")

    def test_a_guessed_name_leads_to_the_public_functions(self):
        for verb in "stats", "list", "limits":
            why = refusal(fcall, verb, "main")
            self.assertRegex(why, "^PROTOCOL .*stint_counts, stint_find")
            for name in re.findall(r"stint_(\w+)[, ]", why.split("script")[0]):
                self.assertTrue(
                    (ROOT / f"lua/verbs/public/{name}.lua").exists(), name
                )

    def test_the_runs_of_a_task(self):
        def with_runs():
            return json.loads(fcall("show", "runs", "a", "runs"))

        key = "{stint:runs}:"
        add("runs", id="a", disabled=True)
        self.assertEqual(with_runs()["runs"], [])
        self.assertRegex(
            refusal(fcall, "show", "runs", "a", "run"), "^INVALID .*runs"
        )
        redis.command("HSET", key + "run", "a", '{"error":"last"}')
        redis.command("HSET", key + "state", "a", "FAILED 9 t w2 1 5000 6000")
        redis.command(
            "LPUSH",
            key + "run:a",
            'COMPLETED 7 w1 1000 2000 {"result":1}',
            'LOST 8 w1 3000 4000 {"error":"its \\"worker\\" died"}',
        )
        ours = with_runs()
        theirs = json.loads(stint("task-status", "runs/a", "--runs", "--json"))
        self.assertEqual(len(ours["runs"]), 3)
        for one, other in zip(ours.pop("runs"), theirs["runs"], strict=True):
            self.assertEqual(one, {name: other[name] for name in one})
        self.assertEqual(ours, show("a", "runs"))
        redis.command("LPUSH", key + "run:a", *["LOST 8 w1 1 2 {}"] * 60)
        self.assertTrue(with_runs()["more_runs"])
        redis.command("DEL", *redis.command("KEYS", key + "*"))

    def test_show_limits(self):
        for words in (
            "api --running 1 --rate 5/0.5",
            "api/Müller --running none",
            "db --waiting 9 --running 0",
        ):
            stint("limit", *words.split(), "--group", "limited")
        for _ in range(8):
            add("limited", limits=["api/a", "db"])
        page = json.loads(fcall("show_limits", "limited"))
        theirs = stint("limits", "--group", "limited", "--json").splitlines()
        self.assertIsNone(page["cursor"])
        self.assertCountEqual(page["limits"], map(json.loads, theirs))
        self.assertEqual(max(one["tasks_waiting"] for one in page["limits"]), 8)
        self.assertRegex(
            refusal(fcall, "show_limits", "limited", "x"), "^INVALID cursor"
        )

    def test_the_short_form_of_find(self):
        add("short", id="a", task_name='a "name"', disabled=True)
        text = fcall("find", "short", '{"short":true}')
        self.assertEqual(len(text.splitlines()), 3)
        whole = show("a", "short")
        self.assertEqual(
            json.loads(text)["tasks"],
            [
                {
                    name: whole[name]
                    for name in (
                        "queued_time",
                        "id",
                        "task_name",
                        "status",
                        "reason",
                    )
                }
            ],
        )
        self.assertRegex(
            refusal(fcall, "find", "short", '{"short":1}'), "^INVALID short"
        )

    def test_evalsha(self):
        scripts = pathlib.Path(os.environ["STINT"]).parent / "lua"
        for verb, arguments, wanted in (
                ("add", ['{"function":"f","id":"sha"}'], "sha"),
                ("show", ["sha"], '"QUEUED"'), ("counts", [], '"queued":1,'),
                ("find", ["{}"], '"sha"'), ("explain", ["sha"], '"reason"'),
                ("act", ['{"action":"stop","id":"sha"}'], '"running"')):
            text = (scripts / f"{verb}.lua").read_text()
            redis.command("SCRIPT", "LOAD", text)
            self.assertIn(wanted, redis.command(
                "EVALSHA", hashlib.sha1(text.encode()).hexdigest(), "1",
                "{stint:sha}", *arguments))


class Queue(unittest.TestCase):
    def test_the_vectors_of_clients(self):
        for i, v in enumerate(vectors("public_calls.json")):
            for call in v["calls"]:
                with self.subTest(v["name"], call=call):
                    words = [word if isinstance(word, str) else json.dumps(word)
                             for word in call["send"]]
                    try:
                        got = json.loads(redis.command(
                            "FCALL", words[0], "1", "{v%d:main}" % i,
                            *words[1:]))
                    except Refusal as why:
                        got = str(why).split()[0]
                    self.assertEqual(got, json.loads(json.dumps(
                        call["answer"]).replace("{stint:", "{v%d:" % i)))

    def test_the_vectors_of_digests(self):
        for v in vectors("digests.json"):
            own = '{"function":"f","unique":true,%s' % v["body"][1:]
            ids = queue("digests", [
                ['{"function":"f","unique":true}', "", v["body"], v["digest"]],
                [own.replace(",}", "}"), "", "", ""]])
            self.assertEqual(ids[0], ids[1], v)

    def test_many_tasks_keep_their_order(self):
        ids = queue("bulk", [['{"function":"f"}', "", '{"args":[%d]}' % i, ""]
                             for i in range(700)])
        self.assertEqual(
            redis.command("ZRANGE", "{stint:bulk}:queued", "0", "-1"), ids)
        self.assertEqual(show(ids[699], "bulk")["args"], [699])

    def test_tasks_that_differ_in_some_words_are_read_as_each_alone(self):
        words = ["a", "b", "7", "a@b.c", "a/b", "a b", "é", "%1", "a]", "_:1:_",
                 "", "a", "x" * 64, "x" * 65, "y" * 121, "y" * 129, "z" * 513]
        shapes = [
            '"id":"W"', '"id": W ', '"id":1W', '"id":0W', '"unique":"W"',
            '"id":"W","broadcast":true', '"tags":["red", "W"]',
            '"id":"W","unique":"W","limits":["t/W","u/%","v","w/kW"],'
            '"costs":{"t":2,"id":3},"task_name":"(%1.*]","retry_failed":2',
            '"limits":["t/W"],"costs":{"t/a":2}', '"vars":{"id":"W"}',
            '"task_name":"\\"id\\":\\"W"', '"id":"W","timeout":0',
            '"tags":[%s]' % ",".join('"%dW"' % i for i in range(10))]

        def last(group, *texts):
            key = "{%s:main}" % group
            answer = json.loads(redis.command(
                "FCALL", "stint_queue", "1", key, "{}", *(
                    word for i, text in enumerate(texts, 3 - len(texts))
                    for word in (text, "%026d" % i, "", ""))))
            if "refused" in answer:
                return answer["refused"]["error"]
            return answer["ids"][-1], stored(key, answer["ids"][-1])

        for i, (shape, word) in enumerate(itertools.product(shapes, words)):
            first, text = ('{"function":"f",%s}' % shape.replace("W", one)
                           for one in ("5", word))
            if isinstance(last(f"first{i}", first), str):
                first = '{"function":"f"}'
            with self.subTest(text):
                alone = last(f"alone{i}", text)
                self.assertEqual(last(f"second{i}", first, text), alone)
                if isinstance(alone, str):
                    self.assertEqual(last(f"wrong{i}", text, first), alone)

    def test_a_chain_across_parts_and_groups(self):
        stint("group", "links", "--parts", "4")
        ids = queue("links", [[json.dumps({
            "function": "f", "id": f"link{i}",
            "group_name": "links" if i % 5 else "ends",
            "depends_on": [f"link{i - 1}"] * (i > 0)}), "", "", ""]
            for i in range(40)])
        self.assertEqual(ids, [f"link{i}" for i in range(40)])
        self.assertEqual(len(find("links", waits_for="parent")), 32)

    def test_the_parts_take_turns(self):
        stint("group", "turns", "--parts", "3")
        queue("turns", [['{"function":"f"}', "", "", ""]] * 300)
        for part in "turns", "turns~1", "turns~2":
            self.assertGreater(json.loads(fcall("counts", part))["queued"], 50)

    def test_a_result_of_any_size(self):
        for function, output in ("objects", None), ("both", 'a,"output":"'):
            id = add("main", function)
            self.assertEqual(ending(id)["outcome"]["result"],
                             [{"output": ""}] * 7000)
            self.assertEqual((show(id)["result"], show(id)["output"]),
                             ([{"output": ""}] * 7000, output))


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

    def test_arguments_with_too_many_values_stay_unsplit(self):
        id = stint("queue-task", "f", "--group", "s", "--tag", "red", "--args",
                   json.dumps([""] * 7000))
        shown = show(id, "s")
        self.assertEqual(shown["unsplit"],
                         [{"args": [""] * 7000, "tags": ["red"]}])
        self.assertEqual((shown["status"], {"args", "tags"} & shown.keys()),
                         ("QUEUED", set()))

    def test_a_client_may_ask_for_that_sooner(self):
        for n in 3, 300:
            id = add("s", args=[""] * n)
            self.assertEqual(show(id, "s")["args"], [""] * n)
            shown = json.loads(fcall("show", "s", id, "unsplit"))
            self.assertEqual((shown.get("args"), shown.get("unsplit")), (
                ([""] * n, None) if n == 3 else (None, [{"args": [""] * n}])))

    def test_counts(self):
        add("c")
        add("c", disabled=True)
        stint("queue-task", "f", "--group", "c", "--start-time", "+1h")
        ours = json.loads(fcall("counts", "c"))
        theirs = json.loads(stint("stats", "--group", "c", "--json"))
        kept = json.loads(stint("stats", "--group", "c", "--kept", "--json"))
        self.assertEqual({"group_name": "c", **ours.pop("kept")}, kept)
        self.assertIsNone(ours.pop("cursor"))
        self.assertLessEqual(ours.pop("oldest_due_ms"),
                             theirs.pop("oldest_due_ms"))
        self.assertEqual(ours, theirs)


def pages(verb, group, **request):
    """Yields the answers to a request, as long as they have a cursor."""
    key, cursor = "{stint:%s}" % group, {}
    while cursor is not None:
        page = json.loads(redis.command("FCALL", "stint_" + verb, "1", key,
                                        json.dumps({**request, **cursor})))
        yield page
        key = page.get("key", key)
        cursor = page.get("cursor") and {"cursor": page["cursor"]}


def find(group, **filter):
    return [t for page in pages("find", group, **filter) for t in page["tasks"]]


def act(group, action, **request):
    """Returns the answer for one task, or the sums for a filter."""
    every = list(pages("act", group, action=action, **request))
    if "id" in request:
        return every[-1]
    names = ("done", "failed", "needed", "lone_children")
    sums = {name: sum(page.get(name, 0) for page in every) for name in
            (("matched", *names) if request.get("dry_run") else names)}
    return {name: n for name, n in sums.items() if n}


def fail(group, error):
    """Takes the next task of a group without workers, and fails it."""
    def call(verb, *arguments):
        return redis.command("FCALL", "stint_" + verb, "1",
                             "{stint:%s}" % group, "1", "0", *arguments)

    call("heartbeat", "tester", "600000", "0")
    before = {t["id"] for t in find(group, status="RUNNING")}
    call("assign", "tester", "t%d" % time.time_ns(), "1", "0", "f")
    id, = {t["id"] for t in find(group, status="RUNNING")} - before
    record = redis.command("HGET", "{stint:%s}:state" % group, id).split()
    call("report", "tester", id, " ".join(record[1:3]), "FAILED",
         json.dumps({"error": error}))


def statuses(group):
    return {t["id"]: t["status"] for t in find(group)}


class Find(unittest.TestCase):
    maxDiff = None

    def test_case_is_ignored(self):
        capitals = [chr(n) for n in (
            *range(0xC0, 0x130), *range(0x132, 0x17F), *range(0x218, 0x21C),
            *range(0x386, 0x3AC), *range(0x400, 0x430), 0x490)
            if chr(n).lower() != chr(n)]
        for at in range(0, len(capitals), 60):
            big = "".join(capitals[at:at + 60]) + "\u03a3"
            small = "".join(c.lower() for c in big[:-1]) + "\u03c2"
            group = f"case{at}"
            add(group, id="big", task_name=big)
            add(group, id="small", task_name=small)
            add(group, id="other", task_name=big[0] + big[2:])
            for name, value in (("text", big), ("text", small),
                                ("task_name", big)):
                listed = stint("list", "--group", group, "--json",
                               "--" + name.replace("_", "-"), value)
                for found in (find(group, **{name: value}),
                              map(json.loads, listed.splitlines())):
                    self.assertEqual(sorted(t["id"] for t in found),
                                     ["big", "small"])

    def test_it_finds_what_list_finds(self):
        stint("limit", "one", "--running", "1", "--group", "l")
        for i, error in enumerate(["No Route to db.example.com", 'a "b" 17']):
            add("l", id=f"bad-{i}", args=[{"Key": i + 40}])
            fail("l", error)
        add("l", id="bad", task_name="Grüße", tags=["x", "y"], priority=2)
        add("l", "g", id="later", start_time="+90h", args=['q"uote\n'])
        add("l", id="child", depends_on=["later"], unique="Only")
        add("l", id="off", disabled=True, repeats=0, vars={"tags": ["x"]})
        for key in "a", "a", "b":
            add("l", limits=["one/" + key])
        stint("queue-task", "f", "--group", "l", "--batch", "b1")
        digest = json.loads(stint("errors", "--group", "l", "--json")
                            .splitlines()[0])["error_digest"]
        for name, value in (
                ("status", "failed,QUEUED"), ("kind", "due"), ("id", "bad"),
                ("id", "bad-"), ("function", "g"), ("task_name", "grü"),
                ("tag", "x"), ("batch", "b1"), ("error", "no route"),
                ("error", '"b"'), ("text", "key"), ("text", "41"),
                ("text", 'q"u'), ("text", "only"), ("text", "route"),
                ("from", "+1h"), ("until", "+1h"), ("scheduled", True),
                ("limit_key", "one"), ("limit_key", "one/a"),
                ("waits_for", "limit"), ("waits_for", "parent"),
                ("waits_for", "worker"), ("error_digest", digest)):
            with self.subTest(name=name, value=value):
                flag = "--" + name.replace("_", "-")
                theirs = [json.loads(line) for line in stint(
                    "list", "--group", "l", "--json", flag,
                    *([] if value is True else [value])).splitlines()]
                ours = find("l", **{name: value})
                for t in ours + theirs:  # The time to a start goes on.
                    t["reason"] = re.sub("^due in.*", "", t["reason"])
                self.assertTrue(ours)
                self.assertEqual(ours, theirs)

    def test_the_vectors_of_digests(self):
        rows = [v for v in vectors("error_digests.json")
                if 0 < len(v["error"]) < 4000]
        for i, v in enumerate(rows):
            add("d", id=f"e{i}e")
            fail("d", v["error"])
            self.assertEqual(
                len(find("d", id=f"e{i}e", error_digest=v["digest"])), 1, v)
        self.assertGreater(len(rows), 5)

    def test_pages_and_parts(self):
        stint("group", "many", "--parts", "3")
        ids = {add(f"many~{i % 3}".removesuffix("~0"), args=[i])
               for i in range(150)}
        self.assertCountEqual([t["id"] for t in find("many")], ids)
        self.assertEqual({len(page["tasks"]) for page in
                          pages("find", "many", limit=2)} - {0, 1}, {2})
        for id in sorted(ids)[:6]:
            self.assertEqual([t["id"] for t in find("many", id=id)], [id])
        self.assertEqual(act("many", "disable", filter={"function": "f"}),
                         {"done": 150})

    def test_it_names_what_only_a_client_can_read(self):
        keys = {**os.environ, "STINT_KEY_FILE": os.environ["SEAL_KEYS"]}
        for id, env, args in (("sealed", keys, ["secret"]),
                              ("large", None, ["secret"] * 7000)):
            subprocess.run([os.environ["STINT"], "queue-task", "f", "--group",
                            "k", "--id", id, "--args", json.dumps(args)],
                           env=env, check=True, capture_output=True)
        self.assertEqual(
            [one for page in pages("find", "k", text="secret")
             for one in page.get("skipped", ())],
            [{"id": "sealed", "reason": "encrypted"},
             {"id": "large", "reason": "too large"}])
        self.assertEqual(act("k", "stop", filter={"text": "secret"}),
                         {"failed": 2})
        self.assertEqual(act("k", "stop", filter={"function": "f"}),
                         {"done": 2})

    def test_refusals(self):
        for filter in ({"staus": "FAILED"}, {"status": "LOST"}, {"tag": ""},
                       {"function": None}, {"limit": 0}, {"cursor": "0 ="},
                       {"from": "soon"}, {"from": 300}, {"until": "300"},
                       {"kind": "due", "status": "FAILED"}):
            self.assertRegex(refusal(find, "l", **filter), "^INVALID", filter)
        self.assertRegex(refusal(find, "l", group_name="m"), "^KEY {stint:m} ")


class Explain(unittest.TestCase):
    def compare(self, id, group, wanted):
        answer = json.loads(fcall("explain", group, id))
        while "cursor" in answer:
            answer = json.loads(redis.command(
                "FCALL_RO", "stint_explain", "1", answer["key"], id,
                answer["cursor"]))
        theirs = json.loads(stint("why", id, "--group", group, "--json"))
        self.assertIn(wanted, answer["reason"])
        for one in answer, theirs:  # Time goes on.
            one["reason"] = re.sub(r"[\d.]+ (s|min|h)\b", "", one["reason"])
        self.assertEqual(answer, theirs)

    def test_it_says_what_why_says(self):
        add("e", id="bad")
        fail("e", 'no "route" to ü')
        self.compare("bad", "e", ': no "route" to ü.')
        add("e", id="again", retry_failed=1, retry_delay=324000)
        fail("e", "try later!")
        self.compare("again", "e", ": try later!")
        stint("queue-task", "f", "--group", "e2", "--id", "far",
              "--depends-on", "e/again")
        self.compare("far", "e2", ": try later!")
        stint("queue-task", "f", "--group", "e", "--batch", "b2", "--disabled")
        stint("queue-task", "f", "--group", "e2", "--id", "last",
              "--after-batch", "b2")
        self.compare("last", "e2", "0 of 1")
        self.compare(add("main", "nobody", start_time="+90h"), "main", "nobody")

    def test_a_long_chain_takes_several_calls(self):
        for i in range(60):
            add("chain", id=f"c{i}", disabled=i == 0,
                depends_on=[f"c{i - 1}"] * (i > 0))
        self.assertIn("missing", json.loads(fcall("explain", "chain", "c59")))
        self.compare("c59", "chain", "chain/c0,")

    def test_workers_on_several_pages_count_once(self):
        record = json.dumps({"groups": ["crowd"], "functions": ["f"], "busy": 2,
                             "status": "ACTIVE", "concurrency": 2})
        names = [f"crowd-{i}" for i in range(200)]
        for i, name in enumerate(names):
            redis.command("HSET", "{stint}:workers", name, record)
            for key in "{stint}:leases", "{stint:crowd}:workers":
                redis.command("ZADD", key, str(4102444800000 + i // 7), name)
        self.compare(add("crowd"), "crowd", " 400 ")
        redis.command("HDEL", "{stint}:workers", *names)
        for key in "{stint}:leases", "{stint:crowd}:workers":
            redis.command("ZREM", key, *names)

    def test_refusals(self):
        self.assertRegex(refusal(fcall, "explain", "e", "none"), "^NOTFOUND")
        self.assertRegex(refusal(fcall, "explain", "e", "s/a"), "^KEY")
        self.assertRegex(refusal(fcall, "explain", "e", "a", "x"), "^INVALID")
        self.assertRegex(refusal(fcall, "explain", "e"), "^INVALID")


class Act(unittest.TestCase):
    def test_one_task(self):
        add("a", id="7", start_time="+1h", repeats=0)
        for action, more, field, value in (
                ("disable", {}, "disabled", True),
                ("enable", {}, "disabled", False),
                ("priority", {"priority": -4}, "priority", -4),
                ("run-now", {}, "reason", "waiting for a worker"),
                ("stop", {}, "status", "STOPPED"),
                ("resume", {}, "status", "QUEUED")):
            self.assertEqual(act("a", action, id=7, **more),
                             {"id": "7", "running": False})
            self.assertEqual(show("7", "a")[field], value)
        for verdict in "KEPT", "AGAIN":
            self.assertEqual(act("a", "signal", id="7", key="k", data={"a": 1}),
                             {"id": "7", "signal": verdict})
        self.assertRegex(refusal(act, "a", "requeue", id="7"), "^STATE")
        act("a", "delete", id="a/7")
        self.assertRegex(refusal(act, "a", "requeue", id="7"), "^NOTFOUND")

    def test_a_requeued_task_waits_for_its_parent_in_another_part(self):
        stint("group", "up", "--parts", "4")
        stint("queue-task", "f", "--group", "up", "--id", "c")
        stint("queue-task", "f", "--group", "down", "--id", "kid",
              "--depends-on", "up/c")
        act("down", "stop", id="kid")
        self.assertEqual(act("down", "requeue", id="kid"),
                         {"id": "kid", "running": False, "runs_once": False})
        self.assertIn("up/c (QUEUED)", fcall("explain", "down", "kid"))

    def test_a_filter_requeues_parents_first(self):
        ids = [f"t{9 - i}" for i in range(6)]
        for i, id in enumerate(ids):
            add("r", id=id, depends_on=ids[i - 1:i])
        fail("r", "no")
        self.assertEqual(set(statuses("r").values()), {"FAILED"})
        failed = {"status": "FAILED"}
        self.assertEqual(act("r", "requeue", filter=failed, dry_run=True),
                         {"matched": 6})
        self.assertEqual(act("r", "requeue", filter=failed), {"done": 6})
        self.assertEqual([show(id, "r")["kind"] for id in ids],
                         ["due"] + ["waiting"] * 5)

    def test_stopping_many_fails_and_starts_none(self):
        stint("limit", "one", "--running", "1", "--group", "x")
        add("x", id="top")
        for i in range(15):
            add("x", depends_on=["top"], on_dependency=["fail", "run"][i % 2])
            add("x", limits=["one"])
        add("x", "other", id="stays")
        self.assertEqual(act("x", "stop", filter={"function": "f"}),
                         {"done": 31})
        left = statuses("x")
        self.assertEqual(left.pop("stays"), "QUEUED")
        self.assertEqual(set(left.values()), {"STOPPED"})
        self.assertEqual(act("x", "delete", filter={"status": "STOPPED"}),
                         {"done": 31})

    def test_a_filter_changes_each_task_once(self):
        for i in range(30):
            add("o", id=f"order-{i}", start_time="+1h")
        every = {"function": "f"}
        for action, more in (("disable", {}), ("enable", {}), ("run-now", {}),
                             ("priority", {"priority": 3})):
            self.assertEqual(act("o", action, filter=every, **more),
                             {"done": 30}, action)
        act("o", "delete", id="order-1")
        self.assertEqual(act("o", "delete", filter={"id": "order-1"}),
                         {})
        self.assertEqual(act("o", "delete", filter={"id": "order-2"}),
                         {"done": 1})

    def test_nothing_widens_an_action(self):
        add("n", id="stays")
        for request in ({}, {"filter": {}}, {"filter": {"tag": ""}},
                        {"filter": {"function": "f", "tag": None}},
                        {"filter": {"function": "f", "tga": "x"}},
                        {"filter": {"scheduled": False}}, {"filter": "f"},
                        {"filter": {"function": "f"}, "id": "x"},
                        {"filter": {"function": "f"}, "dryrun": True},
                        {"filter": {"function": "f"}, "dry_run": None},
                        {"filter": {"function": "f"}, "cursor": "1 2 0 "},
                        {"filter": {"status": "RUNNING"}},
                        {"id": "stays", "dry_run": True}, {"id": ""},
                        {"id": "stays", "reset": True}):
            self.assertRegex(refusal(act, "n", "delete", **request), "^INVALID",
                             request)
        self.assertRegex(refusal(act, "n", "kill", id="stays"), "^INVALID")
        self.assertEqual(statuses("n"), {"stays": "QUEUED"})


unittest.main()
