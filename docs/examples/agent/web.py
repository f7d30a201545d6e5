# SPDX-License-Identifier: MIT
"""Serves the page of support.py: python3 web.py [PORT]

It has no logins. Your own server must take the customer from the session, and
check who may follow a task, and who may approve."""
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import stint

answer = stint.remote("answer")


class Handler(BaseHTTPRequestHandler):
    def begin(self, kind: str) -> None:
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.end_headers()

    def do_POST(self) -> None:
        if self.headers["Content-Type"] != "application/json":
            return self.send_error(415)  # Another site's form cannot send it.
        data = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/ask":
            reply = answer.options(retry_failed=5, retry_delay=2).delay(
                data["customer"], data["question"]).id
        elif self.path == "/approve":
            reply = stint.default_client().signal_task(
                data["id"], bool(data["yes"]), name="approve-" + data["call"])
        else:
            return self.send_error(404)
        self.begin("application/json")
        self.wfile.write(json.dumps(reply).encode())

    def do_GET(self) -> None:
        if not self.path.startswith("/answers/"):
            self.begin("text/html; charset=utf-8")
            self.wfile.write(Path(__file__).with_name("page.html").read_bytes())
            return
        job, end = stint.Job(self.path.removeprefix("/answers/")), "COMPLETED"
        self.begin("text/event-stream")
        try:
            for entry in job.follow(
                    after=int(self.headers["Last-Event-ID"] or 0)):
                self.wfile.write(b"id: %d\ndata: %s\n\n" % (
                    entry["id"], json.dumps(entry).encode()))
        except (stint.TaskFailed, stint.NotFound):
            end = "FAILED"
        self.wfile.write(b"event: end\ndata: %s\n\n" % end.encode())


port = int(sys.argv[1]) if sys.argv[1:] else 8000
server = ThreadingHTTPServer(("127.0.0.1", port), Handler)
print(f"Open http://127.0.0.1:{server.server_port}/", flush=True)
server.serve_forever()
