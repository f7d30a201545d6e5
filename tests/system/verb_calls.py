# SPDX-License-Identifier: MIT
"""Holds schema/verbs/ against the library in a Redis: its functions, their
flags, and their replies to the examples of schema/verbs/.
Run: verb_calls.py SOCKET."""
import math
import pathlib
import re
import shlex
import socket
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools/generate"))
import pattern  # noqa: E402
import verbs  # noqa: E402
from source import Source  # noqa: E402

VERBS = {verb.name: verb for verb in verbs.load(Source(ROOT))}
TASKS = ["queued-1", "child-1", "assigned-1", "running-1", "failed-1",
         "limited-2", "member-1", "stopped-1", "missing-1"]
NOW_MS = "1800000000000"  # The clock stands still, so no lease ends.
# Calls for the forms that the examples do not reach.
MORE = {
    "queue_task": ["0 queued-1 mail +0 '' '' {}", "'0 8' a mail +0 '' '' {}"],
    "assign": ["w9 t2 1 0 mail"],
    "heartbeat": ["w1 30000 1 gone-1 '1 t1'", "w1 30000 0 waits"],
    "requeue_task": ["failed-1 1 7 'all hold' main/queued-1"],
    "edit_task": ["queued-1 old 7 0 +0 '' '' {}"],
    "task_status": ["there queued-1", "'runs 0' failed-1", "3 failed-1"],
    "why": ["main/limited-2 first",
            "main/failed-1 text", "main/child-1 text", "main/child-1 first",
            "main/missing-1 text", "main/limited-2 text '' only mail",
            "failed-1 child 1.2", "missing-1 child 1", "failed-1 child x"],
    "stats": ["dormant"],
    "kinds": ["'' 100000 status", "'' 1 status"],
    "set_parts": ["settings", "close t1 2 2"],
    "limits": ["unset", "0 one"],
    "batches": ["", "import 1"],
    "fleet_list": ["", "none", "groups ''", "serving main/a x ''",
                   "serving main/a '\x1fmain\x1fmail\x1f-\x1f' ''"],
    "fleet_heartbeat": ["w1 {} 30000 main"],
}


class Refusal(Exception):
    pass


class Redis:
    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(path)
        self.file = self.socket.makefile("rb")

    def read(self):
        line = self.file.readline().decode().rstrip("\r\n")
        kind, rest = line[0], line[1:]
        if kind == "-":
            raise Refusal(rest)
        if kind == "*":
            return [self.read() for _ in range(int(rest))]
        if kind == "$" and rest != "-1":
            return self.file.read(int(rest) + 2)[:-2].decode()
        return {"+": rest, "$": None}[kind] if kind != ":" else int(rest)

    def command(self, *words):
        self.socket.sendall(b"*%d\r\n" % len(words) + b"".join(
            b"$%d\r\n%s\r\n" % (len(w), w) for w in map(str.encode, words)))
        return self.read()

    def call(self, verb, arguments):
        key = "{stint}" if VERBS[verb].key == "fleet" else "{stint:main}"
        head = [] if VERBS[verb].public else ["1", NOW_MS]
        return self.command("FCALL", "stint_" + verb, "1", key, *head,
                            *shlex.split(arguments))


def prepare(redis):
    """Makes the tasks of TASKS. Returns the tickets of those that w1 holds."""
    def queue(id, start="+0", rules="", header="0"):
        reply = redis.call("queue_task",
                           f"'{header}' {id} mail {start} '' '{rules}' {{}}")
        assert len(reply) == 1, reply

    tickets = {}

    def take(id, slots):
        queue(id)
        reply = redis.call("assign", f"w1 t1 {slots} mail")
        assert reply[3] == id, reply
        tickets[id] = " ".join(reply[4].split()[1:3])

    redis.command("FLUSHALL")
    for verb, arguments in (
            ("fleet_heartbeat", "w1 {} 30000 main"),
            ("heartbeat", "w1 30000 0"),
            ("fleet_command", "resume w1"), ("fleet_add_audit", "{}"),
            ("keep_events", "100"), ("set_limit", "one running 1"),
            ("set_breaker", "1 60000")):
        redis.call(verb, arguments)
    take("failed-1", "1 0")
    take("running-1", "1 0")
    take("assigned-1", "0 1")
    redis.call("report", f"w1 failed-1 '{tickets['failed-1']}' "
               "'FAILED #0123456789ab @other' {}")
    take("large-1", "1 0")
    for step in "text", "":
        redis.call("put_piece", f"large-1 '{tickets['large-1']}' '{step}' "
                   f"{'0123456789' * 4} 0 1 4 0 mail =true")
    redis.call("open_call", f"large-1 '{tickets['large-1']}' count '' {{}}")
    queue("queued-1", "+60000")
    queue("stopped-1", rules="repeats=0")
    redis.call("stop_task", "stopped-1")
    queue("child-1", rules="after=queued-1")
    queue("limited-1", rules="limit=one")
    queue("limited-2", rules="limit=one limit=unset")
    joined = redis.call("join_batch", "main 0 batch=import")[1]
    queue("member-1", rules="batch=import", header="0 1 " + joined)
    return tickets


def call_faults(redis, verb, arguments, may_refuse):
    id = next((id for id in TASKS if id in arguments), None)
    arguments = arguments.replace("$TICKET", prepare(redis).get(id, "1 t1"))
    if not any(pattern.matches(form, shlex.split(arguments))
               for form in verb.arguments):
        yield f"the arguments {arguments} fit no form"
    try:
        reply = redis.call(verb.name, arguments)
    except Refusal as refusal:
        if not may_refuse or str(refusal).split()[0] not in verb.refuses:
            yield f"it refuses {arguments} with {refusal}"
        return
    if verb.public:
        reply = [NOW_MS + "000", reply]
    if reply[0] != NOW_MS + "000" or not any(
            pattern.matches(form, reply[1:]) for form in verb.reply):
        yield f"its reply to {arguments} fits no form: {reply}"


def most_values(form):
    return sum(1 if isinstance(item, pattern.Word) else
               math.inf if item.repeats else most_values(item.items)
               for item in form)


def source_faults(verb):
    """Finds arguments and refusals that no call of this test meets."""
    text, = (text for path in ROOT.glob(f"lua/verbs/*/{verb.name}.lua")
             if "-- FLAGS:" in (text := path.read_text()))
    last = max(map(int, re.findall(r"ARGV\[(\d+)", text)), default=2)
    if last - 2 > max(map(most_values, verb.arguments)):
        yield f"it reads ARGV[{last}], which the schema does not have"
    for word in set(re.findall(r"error_reply\('([A-Z]+)", text)):
        if word not in verb.refuses:
            yield f"it may refuse with {word}"


def verb_faults(redis, verb, flags):
    if sorted(flags) != sorted(verb.flags):
        yield f"its flags are {flags}"
    yield from source_faults(verb)
    yield from call_faults(redis, verb, verb.example, may_refuse=False)
    others = MORE.get(verb.name, [])
    for named in (id for id in TASKS if id in verb.example.split()):
        others = others + [verb.example.replace(named, id) for id in TASKS]
    for arguments in others:
        yield from call_faults(redis, verb, arguments, may_refuse=True)


def reason_faults():
    """Holds the reasons that the script gives against their sentences."""
    sentences = Source(ROOT).toml("reasons")
    text = (ROOT / "lua/explaining/reasons.lua").read_text()
    given = dict(re.findall(
        r"say(?:_failure)?\(e, '(\w+)'(?:, (\{.*?\}))?\)", text, re.S))
    writer = (ROOT / "lua/explaining/text.lua").read_text()
    for name in set(re.findall(r"(?:sentence.of\(|add_error\(pieces, )'(\w+)'",
                               writer)):
        if sentences.pop(name, None) is None:
            yield f"text.lua adds {name}, which has no sentence"
    known = {"group", "outcome", "troubled_worker", "trouble"}
    causes = (ROOT / "lua/explaining/causes.lua").read_text()
    for name in set(re.findall(r"'(cause_\w+)'", causes)) ^ {
            name for name in sentences if name.startswith("cause_")}:
        yield f"the cause {name} is never given, or has no phrase"
    for name, sentence in sentences.items():
        if name.startswith(("lack_", "doing_", "parent_", "cause")):
            continue
        if name not in given:
            yield f"why never gives the reason {name}"
        elif set(re.findall(r"(\w+) = ", given.pop(name))) != set(
                re.findall(r"\{(\w+)", sentence)) - known:
            yield f"why gives {name} other values than its sentence has"
    yield from (f"the reason {name} has no sentence" for name in given)


def check_matching():
    form = pattern.parse("'OK' n:number [a b:X|Y]... [l:list]")
    for values in (["OK", "1"], ["OK", "-1", "", "X", "a", "Y", []]):
        assert pattern.matches(form, values), values
    for values in (["OK"], ["NO", "1"], ["OK", ""], ["OK", 1], ["OK", "1", "a"],
                   ["OK", "1", "a", "Z"], ["OK", "1", [], []]):
        assert not pattern.matches(form, values), values


def main():
    check_matching()
    redis = Redis(sys.argv[1])
    library, = redis.command("FUNCTION", "LIST", "LIBRARYNAME", "stint")
    functions = library[library.index("functions") + 1]
    flags = {f[f.index("name") + 1].removeprefix("stint_"):
             f[f.index("flags") + 1] for f in functions}
    faults = [f"{name}: only the schema or only the library has it"
              for name in flags.keys() ^ VERBS.keys()]
    faults += [f"{name}: {fault}" for name in VERBS if name in flags
               for fault in verb_faults(redis, VERBS[name], flags[name])]
    faults += reason_faults()
    print(*faults, f"{len(VERBS)} verbs, {len(faults)} faults", sep="\n")
    return bool(faults)


if __name__ == "__main__":
    sys.exit(main())
