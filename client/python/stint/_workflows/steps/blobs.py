# SPDX-License-Identifier: MIT
"""The handles that run.blob returns. Among the arguments of a child, a handle
travels as {"$stint": ["blob", GROUP/ID, STEP, DIGEST, BYTES]}."""
from __future__ import annotations

import copy
import secrets
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic, TypeVar, cast

from ..._base.errors import Error
from ..._base.json import DICTS, Unfit
from ..._base.stored_error import TAG
from ..._client import aio_calls
from ..._client.default_client import default_client
from ..._control import large_values
from ..._control.status import _object
from ..._runs import run as _run
from ..._runs.outcome import size_of
from ..journal.journal import Step, Trouble
from ..values.step_values import blob_decoded

if TYPE_CHECKING:
    from ..._client.client import Client

T = TypeVar("T", covariant=True)
A = TypeVar("A")

# The blobs of plain calls, which store nothing, by their digests.
_in_memory: weakref.WeakValueDictionary[str, Blob[Any]] = (
    weakref.WeakValueDictionary())


def _client() -> Client:
    run = _run._running()
    return (run and run._client or default_client)()


class Blob(Generic[T]):
    """The handle of a value that `run.blob` has stored. A workflow can pass it
    to its children. It lasts as long as the steps of the workflow."""

    _travels_as_json = True  # See _functions/typed_values.py.
    _is_in_use = False  # This process has had a handle.

    def __init__(self, task: str, step: str, digest: str, size: int) -> None:
        Blob._is_in_use = True
        self._task, self._step = task, step
        self._kept: list[T] = []
        #: Identifies the value.
        self.digest = digest
        #: The size of the value's JSON, in bytes.
        self.size = size

    def __repr__(self) -> str:
        return "<Blob of step %s, %d bytes>" % (self._step, self.size)

    def _load(self, client: Client) -> T:
        group, _, id = self._task.partition("/")
        data, reference = large_values.load(client._link, group, id, self._step,
                                            self.digest)
        try:
            return cast(T, blob_decoded(self._step, data, _object(reference)))
        except Unfit as why:
            raise Error("the value of step %s %s" % (self._step, why),
                        "INVALID") from None

    def get(self) -> T:
        """Loads the value, each time anew. Raises NotFound if the workflow has
        been deleted, or no longer has this value for the step."""
        if self._kept:
            return copy.deepcopy(self._kept[0])
        return self._load(_client())

    async def aget(self) -> T:
        """The same as `get`, for asyncio."""
        if self._kept:
            return self.get()
        return await aio_calls.call(_client(), self._load)


def of_step(run: _run.Run, name: str, step: Step) -> Blob[Any]:
    if "large_result" not in step:
        raise Trouble(Error(
            "step %s was stored by run.step, or by a worker that has no blobs, "
            "and is used by run.blob: give it another name, but only if it may "
            "run again" % name, "INVALID"))
    large = step["large_result"]
    return Blob("%s/%s" % (run.group, run.id), name, large["digest"],
                large["bytes"])


def in_memory(name: str, text: str, value: Any) -> Blob[Any]:
    blob: Blob[Any] = Blob("", name, secrets.token_hex(20), size_of(text))
    blob._kept.append(value)
    _in_memory[blob.digest] = blob
    return blob


def _replaced(value: Any, by: Callable[[Any], Any], room: int = 66) -> Any:
    """Returns the value with what `by` returns for its parts, where that is not
    None. It copies only the lists and dicts that change."""
    kind = type(value)
    if (other := by(value)) is not None:
        return other
    if kind not in (list, tuple, *DICTS) or room == 0:
        return value
    changed = {key: new for key, one in
               (value.items() if kind in DICTS else enumerate(value))
               if type(one) in (list, tuple, *DICTS, Blob)
               and (new := _replaced(one, by, room - 1)) is not one}
    if not changed:
        return value
    return {**value, **changed} if kind in DICTS else kind(
        changed.get(i, one) for i, one in enumerate(value))


def _tag_of(one: Any) -> Any:
    return {TAG: ["blob", one._task, one._step, one.digest, one.size]} \
        if type(one) is Blob else None


def _handle_of(one: Any) -> Blob[Any] | None:
    tag = one.get(TAG) if type(one) is dict and len(one) == 1 else None
    if (type(tag) is list and tag[:1] == ["blob"]
            and list(map(type, tag[1:])) == [str, str, str, int]
            and tag[2] and len(tag[3]) == 40):
        return _in_memory.get(tag[3]) or Blob(*tag[1:])
    return None


def with_tags(arguments: A) -> A:
    """Returns the arguments of children, with a tag for each handle."""
    if not Blob._is_in_use:
        return arguments
    return cast(A, _replaced(arguments, _tag_of))


def with_handles(arguments: A) -> A:
    """Returns the arguments of a child, with a handle for each tag."""
    return cast(A, _replaced(arguments, _handle_of))
