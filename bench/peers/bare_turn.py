# SPDX-License-Identifier: MIT
"""Bare calls by redis-py, which check nothing and repeat nothing. `each` and
`many` call Stint's script queue_task, with one task and with 100. `send` and
`listen` are the bare hand-over."""

import itertools
import os
import pathlib

import redis

import python_turn as turn

client = redis.Redis(unix_socket_path=turn.address, protocol=2)
ids = (f"{n:026d}" for n in itertools.count())


def queue(texts: list[str]) -> None:
    words = [word for text in texts for word in (
        next(ids), "noop", "+0", "", f"retry={turn.RETRIES}",
        f'noop {{"args":["{text}"]}}')]
    reply = client.execute_command(
        "FCALL", "stint_queue_task", 1, "{stint:bench}", "1", "0", "0", *words)
    turn.check(len(reply))


if turn.is_worker:
    turn.go()
    while True:
        client.zadd("bare:idle", {"w": 1})
        turn.handle(client.blpop("bare:hand")[1].decode())
elif turn.what == "send":
    sha1 = client.script_load(
        pathlib.Path(__file__).with_name("hand_over.lua").read_text())
    for text in turn.paced():
        client.evalsha(sha1, 1, "bare", next(ids), text)
else:
    client.function_load(
        pathlib.Path(os.environ["STINT_LIBRARY"]).read_text(), replace=True)
    for chunk in turn.chunks(turn.CALLERS if turn.what == "many" else 1):
        queue(chunk)
