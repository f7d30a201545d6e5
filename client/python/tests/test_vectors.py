# SPDX-License-Identifier: MIT
"""The vectors that all clients share (tests/vectors)."""
import json
import os
import sys
import unittest
from unittest import mock

from stint._base import ids as _ids, time as _time
from stint._queueing import cron as _cron
from stint._control.error_digest import error_digest
from stint._base.errors import Error, Refused
from stint._queueing.record import Task
from stint._connection.url import Url
from stint._workflows.steps.keys import step_key

VECTORS = os.path.join(
    os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "tests",
    "vectors")


def load(name):
    with open(os.path.join(VECTORS, name), encoding="utf-8") as f:
        return json.load(f)


class Vectors(unittest.TestCase):
    def compare_errors(self, v, got):
        self.assertEqual(set(got), set(v["errors"]))
        for field, text in v["errors"].items():
            if text.endswith("…"):
                self.assertEqual(got[field][:len(text) - 1], text[:-1])
            else:
                self.assertEqual(got[field], text)

    def test_tasks_become_the_arguments_of_queue_task(self):
        vectors = load("queue_task.json")
        self.assertGreater(len(vectors), 80)
        for v in vectors:
            if "task" in v.get("errors", ()):
                continue  # faults in the text of JSON: here Python reads it
            with self.subTest(v["name"]):
                task = json.loads(v["json"]) if "json" in v else v["task"]
                if "errors" in v:
                    with self.assertRaises(Refused) as caught:
                        Task(task)
                    self.compare_errors(v, caught.exception.errors)
                    continue
                t = Task(task)
                if "now_ms" in v:
                    t.cron_start(v["now_ms"])
                got = [t.id, t.function, t.start, t.stop, t.rules,
                       t.text.decode("utf-8")]
                for args in got, v["args"]:  # rules come in any order
                    args[4] = sorted(args[4].split(" "))
                if v["args"][0] is None:
                    self.assertRegex(got[0], r"\A[0-7][0-9a-hjkmnp-tv-z]{25}\Z")
                    got[0] = None
                self.assertEqual(got, v["args"])
                self.assertEqual(t.group, v["group"])

    def test_ids_say_their_part(self):
        for v in load("parts.json"):
            with self.subTest(id=v["id"], parts=v["parts"]):
                part = _ids.part_of_id(v["id"], v["parts"])
                self.assertEqual(_ids.part_slot(v["id"]), v["slot"])
                self.assertEqual(part, v["part"])
                self.assertEqual(_ids.part_name(v["group"], part), v["name"])

    def test_unique_tasks_are_in_the_part_of_their_key(self):
        for v in load("unique_ids.json"):
            with self.subTest(v["key"]):
                self.assertEqual(_ids.id_join(v["id"], v["key"]), v["made"])

    def test_errors_have_their_digests(self):
        for v in load("error_digests.json"):
            self.assertEqual(error_digest(v["error"]), v["digest"], v)

    def test_steps_have_their_keys(self):
        for v in load("step_keys.json"):
            with self.subTest(v["text"]):
                self.assertEqual(step_key(v["task"], v["name"]), v["key"])

    def test_times_are_read_and_written(self):
        for v in load("times.json"):
            with self.subTest(v.get("text", v.get("written"))):
                if "written" in v:
                    self.assertEqual(_time.time_write(v["ms"]), v["written"])
                elif "error" in v:
                    self.assertIsNone(_time.time_read(v["text"]))
                else:
                    self.assertEqual(_time.time_read(v["text"]),
                                     (v["ms"], v["relative"]))

    def test_cronlines_have_their_next_times(self):
        for v in load("cron.json"):
            with self.subTest(v["expression"], zone=v.get("timezone")):
                if "error" in v:
                    with self.assertRaises(_cron.CronError) as caught:
                        _cron.Cron(v["expression"])
                    self.assertEqual(str(caught.exception), v["error"])
                    continue
                cron = _cron.Cron(v["expression"])
                zone = _cron.zone_open(v["timezone"])
                at, got = _time.time_read(v["from"])[0], []
                for _ in v["next"]:
                    at = cron.next_ms(zone, at)
                    got.append(_time.time_write(at))
                self.assertEqual(got, v["next"])

    def test_urls(self):
        for v in load("urls.json"):
            if "socket_timeout" in v["url"]:
                continue  # only C refuses a harmless foreign parameter
            with self.subTest(v["url"]), \
                    mock.patch.dict(os.environ, v.get("env", {})):
                if "error" in v:
                    with self.assertRaises(Error) as caught:
                        Url(v["url"])
                    self.assertEqual(str(caught.exception), v["error"])
                    continue
                url = Url(v["url"])
                self.assertEqual(["%s:%d" % node for node in url.nodes],
                                 v.get("nodes", []))
                self.assertEqual(url.is_tls, v.get("tls", False))
                self.assertEqual((url.db, url.own),
                                 (v.get("db", 0), v.get("own", {})))
                for name in ("kind", "path", "master", "user", "password",
                             "shown"):
                    self.assertEqual(getattr(url, name), v.get(name, ""), name)

    def test_ids_sort_by_time_and_differ(self):
        ids = [_ids.id_make() for _ in range(1000)]
        self.assertEqual(len(set(ids)), 1000)
        self.assertLessEqual(ids[0][:9], ids[-1][:9])

    def test_too_big(self):
        most = 1024 * 1024 - 128 - 16
        room = most - len('{"args":[""]}')
        Task({"function": "f", "args": ["x" * room]})
        with self.assertRaises(Refused) as caught:
            Task({"function": "f", "args": ["x" * (room + 1)]})
        self.assertEqual(
            caught.exception.errors,
            {"args": "too big: with vars more than 1048432 bytes"})

    def test_what_python_has_and_json_has_not(self):
        for value, text in (({1}, "holds a set, which JSON cannot represent"),
                            (float("nan"), "holds a number that is not finite"),
                            (2**63, "holds an integer of more than 64 bits"),
                            ("\ud800", "holds text that is not Unicode"),
                            ("\0", "holds text with a NUL"),
                            (b"x", "holds a bytes, which JSON cannot "
                                   "represent"),
                            ({1: 2}, "holds a key that is not a string: 1")):
            with self.subTest(value):
                with self.assertRaises(Refused) as caught:
                    Task({"function": "f", "args": [value]})
                self.assertEqual(caught.exception.errors, {"args": text})
        self.assertEqual(Task({"function": "f", "args": (1, (2,))}).text,
                         b'f {"args":[1,[2]]}')

    def test_only_numbers_get_short_exponents(self):
        args = ['1e-05,', 1e-05, '\\', {'"e+16]': 1e16}, '\\"e-07}', -2.5e-07,
                "\\u001f\x1f", 1e-10]
        self.assertEqual(
            Task({"function": "f", "args": args}).text.decode(),
            r'f {"args":["1e-05,",1e-5,"\\",{"\"e+16]":1e16},"\\\"e-07}",'
            r'-2.5e-7,"\\u001f\u001F",1e-10]}')

    def test_a_lone_real_on_either_side_of_an_exponent(self):
        for real, text in ((1e-4, "0.0001"), (9.9e-5, "9.9e-5"), (1e16, "1e16"),
                           (9e15, "9000000000000000.0"), (0.0, "0.0")):
            for sign, factor in ("", 1), ("-", -1):
                self.assertEqual(
                    Task({"function": "f", "args": [factor * real]}).text,
                    b'f {"args":[%b]}' % (sign + text).encode())

    def test_a_row_costs_a_few_calls_whatever_its_strings_hold(self):
        rows = [{"id": "0e-0123e-4e-%d" % i, "name": "x", "n": i, "price": 1.5}
                for i in range(500)]
        calls = []
        sys.setprofile(lambda _, event, __: calls.append(event == "call"))
        try:
            Task({"function": "f", "args": [rows]})
        finally:
            sys.setprofile(None)
        self.assertLess(sum(calls), 2 * len(rows))


if __name__ == "__main__":
    unittest.main()
