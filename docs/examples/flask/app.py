# SPDX-License-Identifier: MIT
"""Flask: one route queues a task, another shows its result.

    stint worker --python app &
    flask run
"""
from flask import Flask, abort, request

import stint

app = Flask(__name__)


@stint.task(retry_failed=3)
def count_words(text: str) -> int:
    with app.app_context():  # for current_app and extensions
        return len(text.split())


@app.post("/counts")
def start():
    return {"id": count_words.delay(request.json["text"]).id}, 202


@app.get("/counts/<id>")
def show(id: str):
    try:
        task = stint.Job(id).status()
    except stint.NotFound:
        abort(404)
    return {"status": task["status"], "result": task["result"]}
