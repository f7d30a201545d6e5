# SPDX-License-Identifier: MIT
"""A task with an async pool, and a request id that follows it into its log."""
import json
from collections.abc import Iterator, Mapping
from contextvars import ContextVar
from datetime import datetime
from typing import Any

from pydantic import BaseModel
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import create_async_engine

import stint

stint.configure(names="module")

# All runs of a process share this pool, on one event loop.
engine = create_async_engine("postgresql+asyncpg://", pool_pre_ping=True)
request_id: ContextVar[str] = ContextVar("request_id", default="")


def log(event: str) -> None:
    print(json.dumps({"event": event, "request": request_id.get()}))


@stint.on_stop
async def close_pool() -> None:
    await engine.dispose()
    log("pool closed")


@stint.on_queue
def pass_request_id(task: Mapping[str, Any]) -> dict[str, str]:
    return {"request": request_id.get()}


@stint.around
def take_request_id(run: stint.Run) -> Iterator[None]:
    request_id.set(run.context.get("request", ""))  # it ends with the run
    yield


class Count(BaseModel):
    words: int
    at: datetime


@stint.task(retry_on=(OSError, DBAPIError), retry_failed=20, retry_delay=1)
async def count_words(content: str) -> Count:
    id, words = stint.current_run().id, len(content.split())
    log("counting " + id)
    async with engine.begin() as db:
        at = await db.scalar(text(
            "INSERT INTO counts VALUES (:id, :words) ON CONFLICT (id) "
            "DO UPDATE SET words = :words RETURNING now()"),
            {"id": id, "words": words})
    log("counted " + id)
    return Count(words=words, at=at)
