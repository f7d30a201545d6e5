# SPDX-License-Identifier: MIT
"""sentry_mock.py PORT: takes Sentry's envelopes on 127.0.0.1, and prints each
event as a line of JSON."""
import gzip
import http.server
import json
import sys


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.headers["Content-Encoding"] == "gzip":
            body = gzip.decompress(body)
        lines = body.splitlines()[1:]
        for head, item in zip(lines[::2], lines[1::2]):
            if json.loads(head)["type"] == "event":
                print(json.dumps(json.loads(item)), flush=True)
        self.do_GET()

    def log_message(self, *_):
        pass


http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
