# SPDX-License-Identifier: MIT
"""FastAPI: one route queues a task, another shows its result. Neither blocks
the event loop.

    stint worker --python app --concurrency 100 &
    uvicorn app:app
"""
from fastapi import Body, FastAPI, HTTPException

import stint

app = FastAPI()


@stint.task(retry_failed=3)
async def count_words(text: str) -> int:
    return len(text.split())


@app.post("/counts", status_code=202)
async def start(text: str = Body(embed=True)):
    job = await count_words.adelay(text)
    return {"id": job.id}


@app.get("/counts/{id}")
async def show(id: str):
    try:
        task = await stint.Job(id).astatus()
    except stint.NotFound:
        raise HTTPException(404) from None
    return {"status": task["status"], "result": task["result"]}
