# SPDX-License-Identifier: MIT
"""broker_proxy.py PROXIED DIRECT: only the first broker trusts this host."""
import gzip
import subprocess
from urllib.parse import urlsplit

from broker_http import JSON, ask, check, connect, equal, json, status_of, sys

PROXIED, DIRECT = sys.argv[1:]
TOKEN = {"Authorization": "Bearer admin-admin-admin-admin-1"}


def call(path, headers, body=None, url=PROXIED):
    path = urlsplit(url).path + path
    if body is None:
        return ask(url, "GET", path, headers)
    return ask(url, "POST", path, {**JSON, **headers},
               json.dumps(body).encode())


def redis(*words):
    return subprocess.check_output(["redis-cli", "-s", "r.sock", *words],
                                   text=True).strip()


def login(user, host, password="correct horse"):
    address = host if isinstance(host, str) else f"192.0.2.{host}"
    return call("/login", {"X-Forwarded-For": address,
                           "X-Forwarded-Proto": "https"},
                {"user": user, "password": password})


def session():
    made = login("ann", 1)
    cookie = made.headers["Set-Cookie"]
    check("cookie", "Path=/ops/stint/;" in cookie and "Secure" in cookie)
    return {"Cookie": cookie.split(";")[0], "Stint-CSRF": made.json()["csrf"]}


def sessions():
    ann = session()
    equal("elsewhere", "ann", call("/api/v1", ann, url=DIRECT).json()["user"])
    equal("logout there", 204, call("/logout", ann, {}, DIRECT).status)
    for path in ("/api/v1", "/api/v1/groups", "/api/v1/events/stream"):
        equal("ends it here", 401, call(path, ann).status)
    ann, key = session(), "{stint}:sessions"
    name = redis("ZRANGE", key, "0", "0")
    equal("Redis holds no cookie", 401,
          call("/api/v1", {"Cookie": f"stint_session={name}"}).status)
    for hours, status in ((1.5, 200), (1.5, 200), (2, 401)):
        redis("ZINCRBY", key, str(-hours * 3600000), name)
        equal(f"idle for {hours} h", status, call("/api/v1", ann).status)


def lock_out():
    equal("typos", {401, 429}, {login("ann", 2, "x").status for _ in range(12)})
    equal("others there", {200}, {login("bob", 2).status for _ in range(40)})
    equal("she, elsewhere", 200, login("ann", 3).status)
    for i in range(40):
        login("bob", f"2001:db8::{i}", "x")
    equal("a network of IPv6 is one address", 200, login("bob", 3).status)
    equal("by address", {401, 429},
          {login(f"u{i}", 4, "x").status for i in range(50)})
    equal("by user", {401, 429},
          {login("cat", i, "x").status for i in range(10, 60)})


def base_path():
    equal("the slash", "/ops/stint/", call("", {}).headers["Location"])
    for path, status in (("/", 404), ("/api/v1", 404), ("/ops/stints", 404),
                         ("/healthz", 200), ("/ops/stint/", 200)):
        equal(path, status, ask(PROXIED, "GET", path, TOKEN).status)
    made = call("/api/v1/tasks", TOKEN,
                {"function": "f", "vars": {"password": 1, "api_key": 2}})
    task = ask(PROXIED, "GET", made.headers["Location"], TOKEN).json()
    equal("both are hidden", {"(hidden)"}, set(task["vars"].values()))
    equal("servers", [{"url": "/ops/stint"}],
          call("/api/v1/openapi.json", TOKEN).json()["servers"])


def users_of_the_proxy():
    for user, groups, role in (("vera", "", "read"), ("ops", "vera", None),
                               ("vera", "dev, ops", "admin"),
                               ("x", "ops2", None), ("x,vera", "", None)):
        who = {"X-User": user, "X-Groups": groups}
        equal(f"{who}", role, call("/api/v1", who).json().get("role"))
        equal("not trusted", 401, call("/api/v1", who, url=DIRECT).status)


def origins():
    for origin, is_named in (("https://b.example", True),
                             ("https://c.example", False)):
        page = {"Origin": origin, "Sec-Fetch-Site": "cross-site"}
        asked = ask(PROXIED, "OPTIONS", "/ops/stint/api/v1/tasks",
                    {**page, "Access-Control-Request-Method": "POST"})
        equal("preflight", (204, origin) if is_named else (401, None),
              (asked.status, asked.headers["Access-Control-Allow-Origin"]))
        for who, status in ((TOKEN, 201 if is_named else 403), (session(), 403),
                            ({"X-User": "x", "X-Groups": "ops"}, 403)):
            equal(f"change from {origin}", status, call(
                "/api/v1/tasks", {**page, **who}, {"function": "f"}).status)


def compression():
    equal("gzip", call("/app.js", {"Accept-Encoding": "gzip;q=0"}).body,
          gzip.decompress(call("/app.js", {"Accept-Encoding": "br,gzip"}).body))


def audit():
    for _ in range(3):
        call("/api/v1/tasks", TOKEN,
             {"function": "f", "group_name": "g", "batch": "b"})
    call("/api/v1/batches/b/stop", TOKEN, {})
    for more in ({"dry_run": True}, {"wrong": 1}, {}):
        call("/api/v1/groups/g/purge", TOKEN, {"status": "STOPPED", **more})
    entries = call("/api/v1/audit", TOKEN, url=DIRECT).json()["entries"]
    equal("at the other broker",
          [("ops", "/groups/g/purge", 3), ("ops", "/batches/b/stop", 3)],
          [(e["user"], e["path"], e["tasks"]) for e in entries])
    redis("EVAL", "for i = 1, 10000 do redis.call('ZADD', KEYS[1], i, "
          "cjson.encode({id = i})) end", "1", "{stint}:audit")
    call("/api/v1/groups/main/events", TOKEN, {"keep": 100})
    equal("it is bounded", "10000", redis("ZCARD", "{stint}:audit"))
    first = call("/api/v1/audit", TOKEN).json()
    second = call(f"/api/v1/audit?cursor={first['cursor']}", TOKEN).json()
    equal("pages", first["entries"][-1]["id"] - 1, second["entries"][0]["id"])


def live_pages():
    ann, links, statuses = session(), [], set()
    for _ in range(600):
        links.append(connect(DIRECT))
        links[-1].sendall(b"GET /api/v1/events/stream HTTP/1.1\r\n"
                          b"Host: localhost\r\nCookie: %s\r\n\r\n"
                          % ann["Cookie"].encode())
        if len(links) % 200 == 0:  # only 500 may wait for their answer
            statuses |= {status_of(x.recv(4096)) for x in links[-200:]}
    equal("600 live pages", {200}, statuses)
    equal("others go on", 200, call("/api/v1/groups", ann, url=DIRECT).status)


for test in (sessions, lock_out, base_path, users_of_the_proxy, origins,
             compression, audit, live_pages):
    test()
