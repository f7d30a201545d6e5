# SPDX-License-Identifier: MIT
"""Encryption, by the vectors that all clients share."""
import json
import os
import unittest
from unittest import mock

from stint import Error, Refused
from stint._queueing import encryption as _seal
from stint._queueing.record import Task
from test_vectors import VECTORS, load


def vectors(kind):
    found = [v for v in load("seal.json") if kind in v]
    assert found
    return found


def task(*args):
    return Task({"function": "f", "args": args}, 0, _seal.keys_load())


def without(*words):
    module = _seal._module
    return mock.patch.object(_seal, "_module", lambda name: (
        None if name.startswith(words) else module(name)))


@mock.patch.dict(os.environ, STINT_KEY_FILE=os.path.join(VECTORS, "seal.keys"))
class Seal(unittest.TestCase):
    def test_tasks(self):
        for v in vectors("task"):
            t = Task(v["task"], 0, _seal.keys_load())
            self.assertEqual(t.text.decode(), v["text"])
            self.assertCountEqual(t.rules.split(), v["rules"].split())

    def test_opening(self):
        for v in vectors("sealed"):
            self.assertEqual(_seal.unseal(v["sealed"], v["context"]),
                             v["opens"], v["name"])

    def test_an_empty_variable_is_an_error(self):
        with mock.patch.dict(os.environ, STINT_KEY_FILE=""):
            self.assertRaisesRegex(Error, "STINT_KEY_FILE is empty", task)

    def test_files(self):
        for v in vectors("file"):
            if v["error"] is None:
                self.assertEqual(_seal.Keys(v["file"]).id, "1")
            else:
                self.assertRaisesRegex(ValueError, v["error"], _seal.Keys,
                                       v["file"])

    def test_large_arguments_are_compressed_and_still_bounded(self):
        text = task("a" * 9000).text
        self.assertLess(len(text), 200)
        self.assertEqual(_seal.unseal(json.loads(text[2:])["sealed"], "f"),
                         {"args": ["a" * 9000]})
        self.assertRaisesRegex(Refused, "too big", task, "a" * 2**20)

    def test_missing_packages_are_named(self):
        with without("cryptography"):
            self.assertRaisesRegex(Error, "pip install cryptography", task)
        with without("compression"):
            self.assertGreater(len(task("a" * 9000).text), 9000)
            self.assertRaisesRegex(Error, "compression.zstd", _seal.unseal,
                                   vectors("zstd")[0]["sealed"], "")
