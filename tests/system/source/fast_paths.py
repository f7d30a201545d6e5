# SPDX-License-Identifier: MIT
"""Makes the same random calls to two libraries, and compares replies and data
after each call. In the second library, every function of lua/fast declines,
and no task counts as simple (lua/task/simple.lua).
Run: fast_paths.py SOCKET LIBRARY SEEDS"""
import pathlib
import random
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[3] / "bench"))
from server import Connection, RedisError  # noqa: E402

# What each shortcut returns when it declines.
DECLINES = {
    "alike.validate": "(select(2, ...))", "alike.store": "(select(3, ...))",
    "simple.first_pairs": "nil", "simple.read_queued": "nil",
    "simple.started": "nil", "simple.saved": "nil", "simple.ended": "nil",
    "lone.queue": "nil", "lone.report": "nil", "new_step.complete": "nil"}
BASES = {"fast": "{fast:main}", "slow": "{slow:main}"}
RULES = ["", "", "", "", "", "", "retry=2 delay=5", "level=3", "crashes=2",
         "ttl=900000", "repeats=2 period=9", "limit=api", "disabled=1",
         "discard=1", "ttl=800000 retry=1 level=-2", "level=0", "begin=5",
         "unique=KEY", "retry=1 unique=KEY", "unique=KEY hold=7 dup=2",
         "unique=KEY dup=1", "batch=b", "batch=b", "retry=1 batch=c",
         "batch=c unique=KEY", "limit=wide", "limit=wide retry=1",
         "limit=api limit=wide", "limit=one discard=1", "limit=wide level=3",
         "limit=paced limit=wide/k", "limit=paced",
         "limit=paced cost=paced:2", "unique=KEY former=ab dup=2 level=1"]
RESULTS = ["COMPLETED @f"] * 6 + ["COMPLETED", "FAILED @f", "TIMEOUT @f",
                                  "STOPPED @f", "COMPLETED ~2 @f",
                                  "COMPLETED ~1 @f", "COMPLETED ~1 @g",
                                  "FAILED ~900 #ab @f"]
ON_FUNCTION = ["retry=2 delay=5", "crashes=2 ttl=900000", "discard=1",
               "unique=", "limit=api", "limit=wide retry=1", "limit=one",
               "limit=paced cost=paced:2", "limit=paced limit=wide/k", "",
               "period=9"]
# A task needs such a record only for its waiter or its turn.
NO_RULES = r":state  \S+ QUEUED 0 - - \d+ 0 0"
# Returns all keys under a base, with their contents, in a fixed order.
DUMP = """
local out = {}
for _, key in ipairs(redis.call('KEYS', ARGV[1] .. '*')) do
    local kind, name = redis.call('TYPE', key).ok, string.sub(key, #ARGV[1] + 1)
    local all = kind == 'hash' and redis.call('HGETALL', key)
        or kind == 'zset' and redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
        or kind == 'set' and redis.call('SMEMBERS', key)
        or kind == 'list' and redis.call('LRANGE', key, 0, -1)
        or kind == 'string' and {redis.call('GET', key)} or {}
    local step = (kind == 'hash' or kind == 'zset') and 2 or 1
    for i = 1, #all, step do
        out[#out + 1] = name .. ' ' .. (kind == 'list' and i or '') .. ' '
            .. table.concat(all, ' ', i, i + step - 1)
    end
end
table.sort(out)
return table.concat(out, '\\n')
"""


def changed(library, name, template):
    """Returns the library under another name, with each shortcut redefined."""
    for shortcut, declined in DECLINES.items():
        last_line = "\nreturn %s\nend\nsources[" % shortcut.split(".")[0]
        assert library.count(last_line) == 1
        library = library.replace(
            last_line, "\n" + template.format(shortcut, declined) + last_line)
    return (library.replace("name=stint", "name=" + name, 1)
            .replace("function_name='stint_", f"function_name='{name}_"))


def load(redis, library):
    offered = set(re.findall(r"(?m)^function ((?:alike|lone|new_step|simple)"
                             r"\.\w+)", library))
    assert offered == set(DECLINES), offered ^ set(DECLINES)
    redis.call("FUNCTION", "LOAD", changed(
        library, "slow", "function {0}(...) return {1} end"))
    general = "\nfunction assignment.take(a, id, task, r, tally, is_copy)\n"
    assert library.count(general) == 1
    library = library.replace(
        general, general + "redis.call('HINCRBY', 'used', 'general', 1)\n")
    redis.call("FUNCTION", "LOAD", changed(library, "fast", """do
        local shortcut = {0}
        function {0}(...)
            local results = {{shortcut(...)}}
            if (results[1] or nil) ~= {1} then
                redis.call('HINCRBY', 'used', '{0}', 1)
            end
            return unpack(results, 1, 8)
        end
    end"""))


def unwatched(value):
    """Only the shortcut registers a waiter. The general path wakes it."""
    return re.sub(r" (watch|woke)=11", "", str(value))


class Trial:
    def __init__(self, redis, seed):
        self.redis, self.seed, self.dice = redis, seed, random.Random(seed)
        self.now, self.ids, self.held = 1800000000000, [], []
        self.last_call, self.prefetched = None, []
        for base in BASES.values():
            redis.call("ZADD", base + ":workers", 2 * self.now, "w")
        joined = self.call("join_batch", "main", 0, "batch=b", "batch=c")
        self.permits = joined[1][1:]
        self.call("set_limit", "wide", "running", 5, "waiting", 20)
        self.call("set_limit", "one", "running", 1)
        self.call("set_limit", "api")
        self.call("set_limit", "paced", "rate", 4, "per", 10)
        if seed % 2:
            self.call("keep_events", 100000)

    def events(self, base):
        """Returns the new events, one for each task. An event may leave its
        function out, and the paths group events differently."""
        entries = self.redis.call("XRANGE", base + ":events", "-", "+")
        self.redis.call("DEL", base + ":events")
        return sorted((fields[1], *words[:3], task) for _, fields in entries
                      for line in fields[5].split("\n")
                      for words in [line.split()] for task in words[4:])

    def data(self, base):
        self.redis.call("DEL", base + ":inbox:11")
        lines = unwatched(self.redis.call("EVAL", DUMP, 0, base)).split("\n")
        return {*(line for line in lines if not re.fullmatch(NO_RULES, line)),
                repr(self.events(base))}

    def reply(self, function, base, words):
        """A call may be drawn with the name of a step. Both must refuse it."""
        try:
            return self.redis.call("FCALL", function, 1, base, 1, self.now,
                                   *words)
        except RedisError as why:
            if "INVALID this name is stored as" not in str(why):
                raise
            return str(why)

    def call(self, verb, *words):
        replies = [self.reply(f"{name}_{verb}", base, words)
                   for name, base in BASES.items()]
        fast, slow = map(self.data, BASES.values())
        if unwatched(replies[0]) != unwatched(replies[1]) or fast != slow:
            sys.exit(f"seed {self.seed}: {verb} {words}\nreplies: {replies}\n"
                     f"only fast: {sorted(fast - slow)}\n"
                     f"only slow: {sorted(slow - fast)}")
        return replies[0]

    def often(self, usual, *others):
        return usual if self.dice.random() < .92 else self.dice.choice(others)

    def header(self, repeated, words):
        has_batch = any("batch=" in rules for rules in words[4::6])
        return (repeated + "i" * (self.seed % 3 == 2)
                + (" 1" + self.permits if has_batch else ""))

    def declare(self):
        self.call("declare_functions", "w0 0", "f",
                  self.dice.choice(ON_FUNCTION))

    def queue(self):
        pick, words = self.dice.choice, []
        rules, start = pick(RULES), pick(["+0", "+0", "+0", "-3", "+4"])
        stop = pick(["", "", "", "+6", "+900", "-9"])
        for _ in range(pick([1, 1, 1, 2, 6, 15])):
            earlier = pick(self.ids or ["none"])
            new = self.often("t%04d", "a%d") % len(self.ids)
            self.ids.append(new)
            function = self.often("f", "g", "unknown")
            json = self.often('{"args":[1]}', '{"task_name":"x"}',
                              '{"args":"%s"}' % ("x" * 2100))
            own_rules = self.often(rules, "", "retry=1", "after=" + earlier)
            key = self.often(new, new, earlier, "\t")
            own_rules = own_rules.replace("KEY", key)
            named = self.often(own_rules, "", "batch=c")
            batch = re.search(r"batch=(\w)", named)
            if batch:
                json = json[:-1] + ',"batch":"%s"}' % batch[1]
            words += [self.often(new, *[new] * 5, earlier, "no id"), function,
                      self.often(start, "+0", "+7"), self.often(stop, "", "+6"),
                      own_rules, self.often(f"{function} {json}", json)]
        if len(words) == 6 and not batch and self.dice.random() < .5:
            words[4] = (words[4] + " watch=11").lstrip()
        self.last_call = words
        self.call("queue_task", self.header("0", words), *words)

    def queue_again(self):
        if self.last_call:
            header = self.header(self.dice.choice("01"), self.last_call)
            self.call("queue_task", header, *self.last_call)

    def assign(self):
        slots = self.often(self.dice.choice([1, 3, 20]), "9 o")
        reply = self.call("assign", "w", "%x" % self.dice.getrandbits(32),
                          slots, self.dice.choice([0, 0, 3, 20]), "f", "g")
        for task, record in zip(reply[3::3], reply[4::3]):
            status, fence, token, *_ = record.split()
            (self.held if status == "RUNNING" else self.prefetched).append(
                (task, f"{fence} {token}"))

    def start(self):
        n, words = self.dice.choice([1, 4, 20]), []
        for task, ticket in self.prefetched[:n]:
            for _ in range(self.often(1, 2)):
                words += [task, self.often(ticket, "1 old", ticket.split()[0])
                          + self.often(" @f", " @g", "")]
        self.held += self.prefetched[:n]
        del self.prefetched[:n]
        if words:
            self.call("start", "w", *words)

    def report(self):
        pick, words = self.dice.choice, []
        n, result = pick([1, 1, 4, 20]), pick(RESULTS)
        for task, ticket in self.held[:n]:
            for _ in range(self.often(1, 2)):
                words += [task, self.often(ticket, "1 old"),
                          self.often(result, *RESULTS),
                          pick(["", '{"result":%d}' % len(words)])]
        del self.held[:n]
        if words:
            self.call("report", "w", *words)

    def step(self):
        """Calls the verbs of a workflow for one of the tasks that are held."""
        pick = self.dice.choice
        for task, ticket in self.held[:1] * 4:
            verb, detail, value = self.often(
                ("complete_step", pick(["0", "12 seen=0", "9" * 15]),
                 self.often('{"result":1}', "", '{"sealed":"2.AA"}')),
                ("fail_step", "3", '{"error":"x"}'), ("open_call", "", ""),
                ("sleep_step", "+0", ""), ("sleep_step", "+50", ""))
            name = pick(["a", "b c", "c", "d#%d" % self.dice.randrange(99)])
            self.call(verb, task, self.often(ticket, "1 old"),
                      "s" + name if verb == "sleep_step" else
                      "c" if verb == "open_call" else name, detail, value)

    def save(self):
        for task, ticket in self.held[:self.dice.choice([1, 4])]:
            self.call("save_state", task,
                      self.often(ticket, "1 old", ticket.split()[0]),
                      self.dice.choice([1, 2]),
                      self.often('{"state":1}', '{"sealed":"2.AA"}'))

    def whole_lives(self, n, rules, stop="", has_children=False, steps=""):
        """Takes n tasks that are alike through their lives, without faults.
        Each letter of `steps` is the name of a step, and ! saves a state."""
        ids = ["n%04d" % (len(self.ids) + i) for i in range(n)]
        self.ids += ids
        json = '{"batch":"b"}' if "batch=" in rules else "{}"
        words = [word for task in ids for word in (
            task, "f", "+0", stop, rules.replace("KEY", task), "f " + json)]
        self.call("queue_task", self.header("0", words), *words)
        if has_children:
            self.call("queue_task", 0, *[word for task in ids for word in (
                task + "c", "f", "+0", "", "after=" + task, "f {}")])
        for _ in range(1 + has_children):
            self.now += 1
            reply = self.call("assign", "w", "a1", n, 0, "f")
            assert len(reply) == 3 + 3 * n, (rules, reply)
            words = []
            for task, record in zip(reply[3::3], reply[4::3]):
                ticket = " ".join(record.split()[1:3])
                words += [task, ticket, "COMPLETED @f", "{}"]
                for name in steps:
                    if name == "!":
                        self.call("save_state", task, ticket, 1, "{}")
                    else:
                        self.call("complete_step", task, ticket, name, 1, "{}")
            self.call("report", "w", *words)

    def check_shortcuts(self, shortcuts, *lives):
        self.redis.call("DEL", "used")
        self.whole_lives(*lives)
        for name in shortcuts:
            assert self.redis.call("HGET", "used", name), (lives, name)

    def options_take_shortcuts(self):
        many = ["alike.validate", "alike.store", "simple.read_queued",
                "simple.ended"]
        for option in [("retry=3",), ("ttl=900000",), ("discard=1",),
                       ("level=5",), ("crashes=2",), ("", "+900")]:
            self.check_shortcuts(["lone.queue", "lone.report"], 1, *option)
            self.check_shortcuts(many, 4, *option)
        for option in [("unique=KEY",), ("unique=KEY hold=9 retry=1",),
                       ("batch=b",), ("retry=1 batch=b",),
                       ("retry=1", "", True)]:
            self.check_shortcuts(many, 4, *option)
        self.check_shortcuts(many[:2], 4, "limit=api")
        self.check_shortcuts(["simple.first_pairs", *many[2:]], 4, "limit=wide")
        self.check_shortcuts(["lone.report"], 1, "retry=3 limit=wide")
        for rules in "", "retry=3", "unique=KEY", "retry=1 batch=b":
            self.check_shortcuts(["new_step.complete"], 1, rules, "", False,
                                 "abb")
        for rules in "", "retry=3 ttl=900000":
            self.check_shortcuts(["lone.report"], 1, rules, "", False, "ab")
            self.check_shortcuts(["simple.ended"], 4, rules, "", False, "ab")
        for rules in "", "retry=-1 delay=0 crashes=-1", "discard=1":
            for n, ends in (1, "lone.report"), (4, "simple.ended"):
                self.check_shortcuts(["simple.saved", ends], n, rules, "",
                                     False, "!")
        for rules in "", "unique=KEY", "batch=b", "limit=wide":
            self.whole_lives(4, rules, has_children=not rules, steps="!")
            self.whole_lives(4, rules, steps="!a")
        self.whole_lives(4, "discard=1", steps="ab")
        self.whole_lives(4, "retry=1", has_children=True, steps="ab")

    def called_tasks_take_shortcuts(self):
        """Each workflow calls two tasks, and waits for them."""
        def assigned(function):
            reply = self.call("assign", "w", "a1", 9, 0, function)
            return [(task, " ".join(record.split()[1:3]))
                    for task, record in zip(reply[3::3], reply[4::3])]

        def report(tasks, ending, outcome):
            self.call("report", "w", *[word for one in tasks
                                       for word in (*one, ending, outcome)])

        for i, rules in enumerate(["", "retry=1", "level=3", "unique=KEY"]):
            self.call("queue_task", 0, *[word for k in "ab" for word in (
                f"w{i}{k}", "g", "+0", "", "", "g {}")])
            workflows = assigned("g")
            for task, ticket in workflows:
                caller = self.call("open_call", task, ticket, "c", "", "")[5]
                own = f"{rules} caller={caller}".lstrip()
                self.call("queue_task", 0, *[word for k in "01" for word in (
                    task + k, "f", "+0", "", own.replace("KEY", task + k),
                    "f {}")])
                self.call("await_children", task, ticket, "c", "", "",
                          f"main/{task}0", f"main/{task}1")
            report(workflows, "CONTINUED !flow0 @g", "0:")
            self.redis.call("DEL", "used")
            report(assigned("f"), "COMPLETED @f", "{}")
            for name in "simple.read_queued", "simple.ended":
                assert self.redis.call("HGET", "used", name), (rules, name)
            workflows = assigned("g")
            assert len(workflows) == 2, rules
            report(workflows, "COMPLETED @g", "{}")

    def calls_end_by_shortcuts(self):
        """Each letter opens a call, and its capital completes it. A dot is a
        step, and a blank lets time pass. The two counts say how often the
        shortcuts complete something, and report."""
        for plan, detail, counts in [
                ("aA", "", (1, 1)), (". a A.b B", "", (4, 1)),
                ("aAA", "", (1, 1)), ("abAB", "", (1, 1)),
                ("a.A", "", (1, 1)), ("a. A", "", (2, 1)),
                ("aAb", "", (1, 0)), ("aA", "+900", (0, 1)),
                ("aA", " until=x#", (0, 1))]:
            for opened in "", '{"child":"main/x"}':
                self.ids.append(task := "c%04d" % len(self.ids))
                self.call("queue_task", 0, task, "g", "+0", "", "", "g {}")
                record = self.call("assign", "w", "a1", 1, 0, "g")[4]
                held = task, " ".join(record.split()[1:3])
                self.redis.call("DEL", "used")
                for i, letter in enumerate(plan):
                    if letter == " ":
                        self.now += 1
                    elif letter.islower():
                        self.call("open_call", *held, letter, detail, opened)
                    else:
                        name = f"s{i}" if letter == "." else letter.lower()
                        self.call("complete_step", *held, name, 0, "{}")
                self.call("report", "w", *held, "COMPLETED @g", "{}")
                used = self.redis.call("HMGET", "used", "new_step.complete",
                                       "lone.report")
                assert tuple(int(n or 0) for n in used) == counts, (plan, used)

    def inherited_and_awaited(self):
        """Tasks have each rule from their function, and a client may wait."""
        for rules in ON_FUNCTION:
            self.call("declare_functions", "w0 0", "f", rules)
            for watch in "", "watch=11":
                for _ in range(2):  # The lower id gives the second a turn.
                    self.ids.append("i%04d" % (9999 - len(self.ids)))
                    self.call("queue_task", "0i", self.ids[-1], "f", "+0", "",
                              watch, "f {}")
                for _ in range(2):
                    self.now += 20
                    self.assign()
                    self.report()

    def ordinary_tasks_take_shortcuts(self):
        """Tasks of four functions are queued before these are declared. Half
        of them are prefetched, and each begins with another delay."""
        for k, (own, declared) in enumerate([
                ("", ""), ("retry=3", "retry=3"), ("", "retry=2 period=9"),
                ("retry=1 unique=KEY", "ttl=900000 retry=2"),
                ("batch=b", "discard=1"),
                ("limit=wide", "limit=wide retry=1")]):
            names, words = [f"f{k}{i}" for i in range(4)], []
            json = '{"batch":"b"}' if "batch=" in own else "{}"
            for name in names:
                words += [name, name, "+0", "+900", own.replace("KEY", name),
                          f"{name} {json}"]
            self.call("queue_task", "0i 1" + self.permits, *words)
            for name in names:
                self.call("declare_functions", "w0 0", name, declared)
            self.redis.call("DEL", "used")
            n_run = 4 if "limit=" in own else 2
            reply = self.call("assign", "w", "a1", n_run, 4 - n_run, *names)
            ticket = " ".join(reply[4].split()[1:3])
            for name in reply[3 + 3 * n_run::3]:
                self.call("start", "w", name, f"{ticket} @{name}")
            self.now += 30
            self.call("report", "w", *[
                word for i, name in enumerate(names)
                for word in (name, ticket, f"COMPLETED ~{20 + i} @{name}", "")])
            used = [int(n or 0) for n in self.redis.call(
                "HMGET", "used", "general", "simple.started", "simple.ended")]
            assert used == [0, 4 - n_run, 4], (own, declared, used)

    def run(self):
        steps = [self.queue, self.assign, self.report] * 4 + [self.queue_again]
        steps += [self.step, self.save, self.start] * 2 + [self.declare]
        for _ in range(60):
            self.now += self.dice.choice([0, 0, 1, 5])
            self.dice.choice(steps)()


def main():
    redis = Connection(sys.argv[1])
    load(redis, pathlib.Path(sys.argv[2]).read_text())
    for seed in 0, 1:
        Trial(redis, seed).inherited_and_awaited()
        redis.call("DEL", "used", *redis.call("KEYS", "{*"))
        Trial(redis, seed).called_tasks_take_shortcuts()
        redis.call("DEL", "used", *redis.call("KEYS", "{*"))
        Trial(redis, seed).calls_end_by_shortcuts()
        redis.call("DEL", "used", *redis.call("KEYS", "{*"))
        Trial(redis, seed).ordinary_tasks_take_shortcuts()
        redis.call("DEL", "used", *redis.call("KEYS", "{*"))
        Trial(redis, seed).options_take_shortcuts()
        redis.call("DEL", "used", *redis.call("KEYS", "{*"))
    for seed in range(int(sys.argv[3])):
        Trial(redis, seed).run()
        redis.call("DEL", *redis.call("KEYS", "{*"))
    used = {name: redis.call("HGET", "used", name) for name in DECLINES}
    print(used)
    assert all(used.values()), "a shortcut was never taken"


main()
