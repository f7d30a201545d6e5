# SPDX-License-Identifier: MIT
"""What open pages cost Redis: broker_pages.py URL REDIS_SOCKET."""
import gzip
import re
import subprocess
import time

from broker_http import JSON, ask, check, equal, json, sys

URL, SOCKET = sys.argv[1:]
BOSS = {"Authorization": "Bearer bosstoken-0123456789-0123456789-0123456789"}
PAGE = {"Cache-Control": "max-stale=3600"}
TASKS = 10000
# Each looks at all tasks, so at 4,000 a second an answer serves for 30 s.
SEARCHES = [f"/tasks?scheduled=1&limit={n}" for n in range(10, 22)]
SERVES_S = 30


def call(method, path, headers, body=None):
    answer = ask(URL, method, "/api/v1" + path, BOSS | headers, body)
    if answer.status >= 300:
        sys.exit(f"FAILED: {path}: {answer.body}")
    return answer


def get(path, headers=None):
    return call("GET", path, headers or {})


def post(path, body, headers=None):
    call("POST", path, JSON | (headers or {}), json.dumps(body).encode())


def queue(group, ids):
    lines = (json.dumps({"function": "f", "group_name": group, "id": i})
             for i in ids)
    call("POST", "/tasks/bulk", {"Content-Type": "application/x-ndjson"},
         "\n".join(lines).encode())


def redis(*words):
    return subprocess.check_output(["redis-cli", "-s", SOCKET, *words],
                                   text=True)


def steps_of(pages):
    """How many steps of searches Redis makes when each page looks once."""
    redis("SLOWLOG", "RESET")
    for _ in range(pages):
        for path in SEARCHES:
            get(path, PAGE)
        post("/groups/g/pause", {"new": True})  # somebody else's change
    return len(re.findall(r"(?im)^fcall\w*\n.*find_tasks",
                          redis("SLOWLOG", "GET", "-1")))


def searches():
    queue("many", map(str, range(TASKS)))
    post("/tasks", {"function": "f", "id": "daily", "cronline": "0 6 * * *",
                    "vars": {"password": "secret", "text": "x" * 2000}})
    redis("CONFIG", "SET", "slowlog-log-slower-than", "0")
    redis("CONFIG", "SET", "slowlog-max-len", "100000")
    began = time.monotonic()
    one = steps_of(1)
    check("one page searches", one >= len(SEARCHES) * TASKS / 500, one)
    many = steps_of(30)
    # On a very slow machine answers expire meanwhile: from 7.5 s on, while the
    # first page has not yet asked for all.
    rounds = (time.monotonic() - began) // (SERVES_S / 4)
    check(f"30 more pages add {many} steps to {one}", many <= one * rounds)

    path = SEARCHES[-1]
    equal("a kept answer needs a user", 401,
          ask(URL, "GET", "/api/v1" + path, PAGE).status)
    for _ in range(2):
        packed = get(path, PAGE | {"Accept-Encoding": "gzip"})
        equal("packed once", ["gzip"],
              packed.headers.get_all("Content-Encoding"))
        for body in gzip.decompress(packed.body), get(path, PAGE).body:
            equal("and hidden", "(hidden)",
                  json.loads(body)["tasks"][0]["vars"]["password"])

    call("DELETE", "/tasks/daily", PAGE)
    equal("a program sees a change at once", [],
          get(SEARCHES[-2]).json()["tasks"])
    acted = {"Cache-Control": "max-stale=0"}
    equal("so does the page that made it", [], get(path, acted).json()["tasks"])
    for _ in range(15):
        get("/tasks?group_name=own", acted)
    post("/tasks", {"function": "f", "group_name": "own"}, PAGE)
    equal("and a task that it has queued", 1,
          len(get("/tasks?group_name=own", acted).json()["tasks"]))


def newest():
    def ids(path):
        return [e["id"] for e in get(path).json()["events"]]

    equal("no events yet", [], ids("/events/newest"))
    for group in "one", "two":
        post(f"/groups/{group}/events", {"keep": 1000})
    queue("one", (f"a{i}" for i in range(700)))
    for i in range(50):
        queue(("one", "two")[i % 2], [f"b{i}"])
    whole = []
    while len(whole) < 750:  # those of the last millisecond come later
        whole = ids("/events?limit=1000")
    for n in 1, 7, 300, 1000:
        equal(f"the newest {n}", whole[-n:], ids(f"/events/newest?limit={n}"))
    path = "/events/newest?group_name=two&limit=2"
    equal("of one group", ["b47", "b49"], ids(path))
    cursor = get(path).json()["cursor"]
    queue("two", ["c"])
    equal("the cursor goes on", ["c"],
          ids(f"/events?group_name=two&after={cursor}"))
    equal("no filter", 400,
          ask(URL, "GET", "/api/v1/events?after=newest&id=c", BOSS).status)


searches()
newest()
