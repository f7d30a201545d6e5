# SPDX-License-Identifier: MIT
"""Holds the hand-written parts of each door against schema/calls.toml. A door
must have the calls and the arguments that the schema gives it, and no other."""
import inspect
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest

import stint
import stint.aio

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tools/generate"))
import actions  # noqa: E402
import calls  # noqa: E402
from source import Source  # noqa: E402

SOURCE = Source(ROOT)
CALLS = calls.load(SOURCE)
FILTERS = {*SOURCE.toml("calls")["filters"]}
# These commands run a program, or work on the files of their host.
NO_CALLS = {"archive", "bench", "broker", "check", "completion", "embedded",
            "healthy", "init", "key", "library", "outbox", "spool", "top",
            "worker"}
COMMON = {"color", "help", "json", "namespace", "url"}


def snake(name):
    name = re.sub("[A-Z]", lambda m: "_" + m[0].lower(), name).replace("-", "_")
    return {"group_name": "group", "since": "from"}.get(name, name)


def options_of_commands():
    """Completion lists the options that each command parses."""
    text = subprocess.run([os.environ["STINT"], "completion", "fish"],
                          text=True, capture_output=True, check=True).stdout
    found = {}
    for command, option in re.findall(
            r"'__stint_command ([\w-]+)' -l ([\w-]+)", text):
        found.setdefault(command, set()).add(snake(option))
    return {command: options - COMMON for command, options in found.items()
            if command not in NO_CALLS}


def options_declared():
    words = {"{verb}": SOURCE.toml("calls")["choices"]["verb"],
             "{action}": [action.command for action in actions.load(SOURCE)]}
    declared = {}
    for call in filter(lambda call: call.command, CALLS):
        names = {*call.first, *call.named_at("command")}
        names -= {*re.findall(r"{(\w+)}", call.command)}
        names |= {*map(snake, re.findall(r"--([\w-]+)", call.command))}
        if "filter" in names:
            names |= FILTERS
        word = call.command.split()[0]
        for command in words.get(word, [word]):
            own = names if command == "requeue-task" or call.name != "act" \
                else names - {"reset", "dependents"}
            if command not in ("stop-task", "delete-task"):
                own = own - {"now"}
            declared.setdefault(command, set()).update(own - {"filter"})
    return declared


def members_in(text, types):
    """Returns the members of the TypeScript types that the text names."""
    text = re.sub(r"\(.*?\) =>", "", text)  # the parameters of a function
    names = {*map(snake, re.findall(r"(\w+)\??: ", text))}
    for name in re.findall(r"\b[A-Z]\w+\b(?!\[')", text):
        found = re.search(r"^export interface %s\b(.*?)^}" % name, types,
                          re.M | re.S)
        names |= members_in(found[1], types) if found else set()
    return names


class Declared(unittest.TestCase):
    maxDiff = None

    def test_the_command_line(self):
        found, declared = options_of_commands(), options_declared()
        # options.toml gives queue-task its other options.
        self.assertLess(declared.pop("queue-task") - {"options"},
                        found.pop("queue-task"))
        self.assertEqual(found, declared)

    def test_openapi(self):
        """tests/unit/test_openapi.c holds the routes against the document."""
        document = json.loads(SOURCE.text("broker/api/openapi.json"))
        declared = calls.routes(SOURCE)
        for path, methods in document["paths"].items():
            for method, operation in methods.items():
                if not path.startswith("/api/v1"):
                    continue
                query, body = declared.pop(f"{method.upper()} {path}")
                self.assertCountEqual(
                    [one["name"] for one in operation.get("parameters", [])
                     if one["in"] == "query"], query, path)
                if body is not None:
                    schema = operation["requestBody"]["content"][
                        "application/json"]["schema"]
                    schema = document["components"]["schemas"].get(
                        schema.get("$ref", "").split("/")[-1], schema)
                    self.assertCountEqual(schema.get("properties", []), body,
                                          path)
        self.assertEqual(declared, {})

    def test_python(self):
        declared = {call.name: call for call in CALLS
                    if "python" in call.packages}
        for client in stint.Client, stint.aio.Client:
            methods = {name: method for name, method in vars(client).items()
                       if name[0] != "_" and name != "close"}
            self.assertCountEqual(methods, declared)
            for name, call in declared.items():
                signature = inspect.signature(methods[name])
                found = {*signature.parameters} - {"self"}
                wanted = {*call.first, *call.named_at("python")}
                if name in ("list", "search", "act"):
                    found.remove([*signature.parameters][-1])
                    found, wanted = found | FILTERS, wanted | FILTERS
                self.assertEqual(found, wanted, name)

    def test_the_types_of_node(self):
        types = re.sub(r"/\*.*?\*/|//[^\n]*", "",
                       SOURCE.text("client/node/index.d.cts"), flags=re.S)
        client = re.search(r"^export class Client {(.*?)^}", types, re.M | re.S)
        methods = dict(re.findall(
            r"^    (\w+)(?:<.*?>)?\((.*?)\):\s+(?:Promise|Async)",
            client[1].split(";\n", 1)[1], re.M | re.S))
        del methods["close"]
        declared = {calls.camel(call.name): call for call in CALLS
                    if "node" in call.packages}
        self.assertCountEqual(methods, declared)
        for name, call in declared.items():
            parameters = re.split(r"(?:^|,)\s*\w+\??: ", methods[name])[1:]
            options = "".join(parameters[len(call.first):])
            self.assertEqual(members_in(options, types),
                             {*call.named_at("node")}, name)


unittest.main()
