# SPDX-License-Identifier: MIT
"""The golden workflows with undos, patches and large values, as in sagas.mjs
and flows-go/sagas.go. While ERA is "then", each kind gets stuck in its own
way."""

from flows import ERA, hang, note

import stint

LARGE = 263_000  # just above what a step's entry holds


@stint.task(timeout=600)
def py_cancel(id: str, what: str) -> None:
    if what == "charge" and id.endswith("-undoing"):
        hang()
    if what == "charge" and id.endswith("-stuck") and ERA == "then":
        raise ValueError("not yet")
    value = stint.current_run().undone_value
    if isinstance(value, stint.Blob):
        value = len(value.get())
    note(id, f"{what}:{value}")


@stint.task
def py_saga(id: str, kind: str) -> object:
    run = stint.current_run()
    if kind in ("loop", "some"):
        for item in "abc":
            if kind == "loop" or item != "b":
                run.undo("item", py_cancel, id, item)
            run.step("item", note, id, item)
            if item == "b":
                run.wait_for("next")
        return run.wait_for("approval")
    if kind == "patched":
        name = "pay2" if run.patched("provider", before="pay") else "pay"
        return [run.step(name, note, id, name), run.wait_for("approval")]
    if kind == "result":
        return ERA[0] * LARGE
    if kind == "large":
        text = run.step("text", lambda: ERA[0] * LARGE)
        run.wait_for("approval")
        return [text[0], len(text)]
    if kind == "blob":
        run.undo("file", py_cancel, id, "file")
        run.blob("file", lambda: ERA[0] * LARGE)
        return run.wait_for("approval")
    done = []
    for what in ("charge", "hotel"):
        run.undo(what, py_cancel, id, what)
        done.append(run.step(what, note, id, what))
    if kind == "bug":
        raise ValueError("a bug")
    return done if kind == "kept" else [*done, run.wait_for("approval")]
