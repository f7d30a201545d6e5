# SPDX-License-Identifier: MIT
"""A provider of models on loopback, which speaks OpenAI's protocol.

The prompt is a plan as JSON. For `turns` turns, the model says a sentence and
calls the `tools`. Then it repeats what the last of them have returned. `faults`
has for some turns what happens to their first requests: a status, "cut" for a
lost connection, or "hang"."""
import json
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

TOKENS = 30  # what each call uses


def sentence(plan, turn):
    return "%s says %d. " % (plan["id"], turn)


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def head(self, status, kind, **more):
        self.send_response(status)
        for name, value in {"Content-Type": kind, **more}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()

    def do_POST(self):
        request = json.loads(
            self.rfile.read(int(self.headers["Content-Length"])))
        messages = request["messages"]
        plan = json.loads(messages[0]["content"])
        turn = sum(one["role"] == "assistant" for one in messages)
        fault = self.server.note(plan, turn)
        if isinstance(fault, int):
            self.head(fault, "application/json", Retry_After="1")
            self.wfile.write(b'{"error": {"message": "not now"}}')
            return
        text, calls = sentence(plan, turn), []
        if turn < plan["turns"]:
            calls = [{"index": i, "id": "call#%d" % i, "type": "function",
                      "function": {"name": name, "arguments": '{"n":%d}' % i}}
                     for i, name in enumerate(plan["tools"])]
        elif turn:
            text += " ".join(one["content"]
                             for one in messages[-len(plan["tools"]):])
        base = {"id": "c", "created": 1700000000, "model": "m"}
        end = {"index": 0, "finish_reason": "tool_calls" if calls else "stop"}
        usage = {"prompt_tokens": TOKENS - 10, "completion_tokens": 10,
                 "total_tokens": TOKENS}
        if not request.get("stream"):
            self.head(200, "application/json")
            message = {"role": "assistant", "content": text,
                       "tool_calls": calls}
            self.wfile.write(json.dumps({
                **base, "object": "chat.completion", "usage": usage,
                "choices": [{**end, "message": message}]}).encode())
            return

        def send(choice, **more):
            self.wfile.write(b"data: %s\n\n" % json.dumps({
                **base, "object": "chat.completion.chunk", **more,
                "choices": [{"index": 0, "delta": {}, **choice}]}).encode())

        # With a length that the body does not reach, a client sees the loss.
        self.head(200, "text/event-stream",
                  **({"Content_Length": "99999"} if fault else {}))
        for at in range(0, len(text), 5):
            send({"delta": {"role": "assistant", "content": text[at:at + 5]}})
            if fault == "hang":
                self.rfile.read(1)  # until the client has gone
            if fault:
                return
        if calls:
            send({"delta": {"tool_calls": calls}})
        send(end, usage=usage)
        self.wfile.write(b"data: [DONE]\n\n")


class Provider(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = "http://127.0.0.1:%d/v1" % self.server_port
        self.calls = {}  # for each plan's id, the turn and time of each request
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """A worker that is killed leaves a broken connection."""

    def turns(self, id):
        return [turn for turn, _ in self.calls.get(id, [])]

    def note(self, plan, turn):
        """Returns the fault for this request, or None."""
        faults = plan.get("faults", {}).get(str(turn), [])
        n_earlier = self.turns(plan["id"]).count(turn)
        self.calls.setdefault(plan["id"], []).append((turn, time.monotonic()))
        return faults[n_earlier] if n_earlier < len(faults) else None
