# SPDX-License-Identifier: MIT
"""The functions of test_hide.sh. Each puts its password where it could show."""
import stint


@stint.task
def log_in(user: str, password: str) -> dict[str, object]:
    return {"user": user, "session": {"password": password}}


@stint.task
def refuse(password: str) -> None:
    raise ValueError(f"not accepted: {password}")


@stint.task
def flow(password: str) -> None:
    stint.current_run().step("keep", lambda: {"password": password})
    stint.current_run().step("refuse", refuse, password)


@stint.task
def is_encrypted() -> bool:
    return "encrypted" in stint.current_run().task
