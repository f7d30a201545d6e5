# SPDX-License-Identifier: MIT
"""Stands in for an Alertmanager. It writes its port to the file `port`, and a
line to the file `pages` when an alert with the severity `page` fires or ends.
It also serves the file `www/metrics`."""
from __future__ import annotations

import json
import os
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

seen: set[tuple[str, str, bool]] = set()


def note(alert: dict[str, Any]) -> None:
    labels = alert["labels"]
    ends = datetime.fromisoformat(alert["endsAt"].replace("Z", "+00:00"))
    is_over = ends <= datetime.now(UTC)
    key = (json.dumps(labels, sort_keys=True), alert["startsAt"], is_over)
    if labels["severity"] != "page" or key in seen:
        return
    seen.add(key)
    cause = labels.get("code") or alert["annotations"].get("cause")
    with open("pages", "a", encoding="utf-8") as pages:
        print(labels["alertname"], "resolved" if is_over else cause, file=pages)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        with open("www/metrics", "rb") as metrics:
            body = metrics.read()
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        for alert in json.loads(body):
            note(alert)
        self.send_response(200)
        self.end_headers()


server = HTTPServer(("127.0.0.1", 0), Handler)
with open("port.new", "w", encoding="utf-8") as file:
    print(server.server_port, file=file)
os.rename("port.new", "port")
server.serve_forever()
