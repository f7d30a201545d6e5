# SPDX-License-Identifier: MIT
"""Emits the text of a Pydantic AI agent's model to the task's stream."""
from __future__ import annotations

import contextlib
from collections.abc import AsyncIterable, AsyncIterator
from contextvars import ContextVar
from typing import Any

from pydantic_ai import messages

from .._base.errors import Error
from .._runs.run import current_run

_PIECE = 5000  # characters, which always fit into a value of a stream

#: The calling code is a step that calls the model with `stream=True`.
is_live: ContextVar[bool] = ContextVar("stint.agent.is_live", default=False)


def _emit(text: str) -> None:
    """No text may fail the call, because a retry would pay for it again."""
    run, text = current_run(), text.replace("\0", "\ufffd")
    with contextlib.suppress(RuntimeError):  # The task has no stream.
        try:
            if text:
                run.emit(text)
        except Error:
            for at in range(0, len(text), _PIECE):
                run.emit(text[at:at + _PIECE])


def emit_whole(response: Any) -> None:
    _emit("".join(part.content for part in response.parts
                  if isinstance(part, messages.TextPart)))


def _text_of(event: Any) -> str:
    if isinstance(event, messages.PartStartEvent) and isinstance(
            event.part, messages.TextPart):
        return str(event.part.content)
    if isinstance(event, messages.PartDeltaEvent) and isinstance(
            event.delta, messages.TextPartDelta):
        return str(event.delta.content_delta)
    return ""


async def emit_live(handler: Any, ctx: Any, events: AsyncIterable[Any]) -> None:
    """Emits the model's text, and passes all events to the user's handler."""
    async def emitting() -> AsyncIterator[Any]:
        async for event in events:
            if is_live.get():
                _emit(_text_of(event))
            yield event

    passed = emitting()
    if handler is not None:
        await handler(ctx, passed)
    async for _ in passed:
        pass
