# SPDX-License-Identifier: MIT
"""FastAPI: one route queues a task, another shows its result. Neither blocks
the event loop. Set STINT_URL, PGHOST, PGUSER and PGDATABASE.

    pip install -r requirements.txt    # and Stint's package
    psql -f schema.sql
    stint worker --python tasks --concurrency 100 &
    uvicorn app:app

`WORKER=inside uvicorn app:app` runs the tasks in the application's process.
"""
import contextlib
import os
from collections.abc import AsyncIterator
from typing import Any

from fastapi import Body, FastAPI, Header, HTTPException
from tasks import count_words, request_id

import stint


@contextlib.asynccontextmanager
async def with_worker(app: FastAPI) -> AsyncIterator[None]:
    async with stint.Worker(concurrency=100):
        yield


app = FastAPI(
    lifespan=with_worker if os.environ.get("WORKER") == "inside" else None)


@app.post("/counts", status_code=202)
async def start(text: str = Body(embed=True),
                x_request_id: str = Header("", max_length=100)
                ) -> dict[str, str]:
    request_id.set(x_request_id)
    job = await count_words.adelay(text)
    return {"id": job.id}


@app.get("/counts/{id}")
async def show(id: str) -> dict[str, Any]:
    try:
        task = await stint.Job(id).astatus()
    except stint.NotFound:
        raise HTTPException(404) from None
    return {"status": task["status"], "result": task["result"]}
