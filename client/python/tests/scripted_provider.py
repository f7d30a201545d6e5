# SPDX-License-Identifier: MIT
"""A provider of models on loopback, which speaks the protocols of OpenAI and of
Anthropic. A test gives it a script, and reads the requests that it has seen."""
import json
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple

Json = dict[str, Any]


class Say(NamedTuple):
    text: str = ""
    tools: Sequence[str] = ()  # It calls each without arguments.
    is_cut: bool = False  # The connection ends halfway, without an error.


class Refuse(NamedTuple):
    status: int
    message: str = "not now"
    kind: str = "api_error"
    headers: Mapping[str, str] = {}


def text_of(message: Json) -> str:
    content = message["content"]
    return content if isinstance(content, str) else content[0]["text"]


class Request(NamedTuple):
    body: Json

    @property
    def prompt(self) -> str:
        return text_of(next(one for one in self.body["messages"]
                            if one["role"] == "user"))

    @property
    def turn(self) -> int:
        return sum(one["role"] == "assistant" for one in self.body["messages"])


def openai(say: Say, request: Request) -> Iterator[Json]:
    calls = [{"index": i, "id": "call_%d_%d" % (request.turn, i),
              "type": "function", "function": {"name": name, "arguments": "{}"}}
             for i, name in enumerate(say.tools)]
    head = {"id": "c", "created": 1700000000, "model": request.body["model"]}
    usage = {"prompt_tokens": 20, "completion_tokens": 10, "total_tokens": 30}
    end = {"index": 0, "finish_reason": "tool_calls" if calls else "stop"}
    message = {"role": "assistant", "content": say.text, "tool_calls": calls}
    if not request.body.get("stream"):
        yield {**head, "object": "chat.completion", "usage": usage,
               "choices": [{**end, "message": message}]}
        return
    head["object"] = "chat.completion.chunk"
    yield {**head, "choices": [{"index": 0, "delta": message}]}
    yield {**head, "usage": usage, "choices": [{**end, "delta": {}}]}


def anthropic(say: Say, request: Request) -> Iterator[Json]:
    blocks: list[Json] = [{"type": "text", "text": say.text}] * bool(say.text)
    blocks += [{"type": "tool_use", "id": "call_%d_%d" % (request.turn, i),
                "name": name, "input": {}} for i, name in enumerate(say.tools)]
    head = {"id": "c", "type": "message", "role": "assistant",
            "model": request.body["model"],
            "usage": {"input_tokens": 20, "output_tokens": 10}}
    end = {"stop_reason": "tool_use" if say.tools else "end_turn"}
    if not request.body.get("stream"):
        yield {**head, **end, "content": blocks}
        return
    yield {"type": "message_start", "message": {**head, "content": []}}
    for i, block in enumerate(blocks):
        yield {"type": "content_block_start", "index": i,
               "content_block": block}
        yield {"type": "content_block_stop", "index": i}
    yield {"type": "message_delta", "delta": end, "usage": head["usage"]}
    yield {"type": "message_stop"}


class Handler(BaseHTTPRequestHandler):
    server: Provider

    def log_message(self, *_: Any) -> None:
        pass

    def send(self, status: int, kind: str, text: str,
             headers: Mapping[str, str]) -> None:
        self.send_response_only(status)
        for name, value in {"Content-Type": kind, **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    def do_POST(self) -> None:
        request = Request(json.loads(
            self.rfile.read(int(self.headers["Content-Length"]))))
        self.server.requests.append(request)
        answer = self.server.script(request)
        if isinstance(answer, Refuse):
            self.send(answer.status, "application/json", json.dumps({
                "type": "error", "error": {
                    "message": answer.message, "type": answer.kind,
                    "code": answer.kind}}), answer.headers)
            return
        speak = openai if "completions" in self.path else anthropic
        items = list(speak(answer, request))
        if request.body.get("stream"):
            self.send(200, "text/event-stream", "".join(
                ("event: %s\n" % one["type"] if "type" in one else "")
                + "data: %s\n\n" % json.dumps(one)
                for one in items[:len(items) // (1 + answer.is_cut)]), {})
        else:
            text = json.dumps(items[0])
            self.send(200, "application/json",
                      text[:len(text) // (1 + answer.is_cut)], {})


class Provider(ThreadingHTTPServer):
    request_queue_size = 128
    script: Callable[[Request], Say | Refuse]

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = "http://127.0.0.1:%d" % self.server_port
        self.requests: list[Request] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()
