# SPDX-License-Identifier: MIT
"""The tasks of test_sessions_worker.py."""
import stint

chats = stint.session("chat", ttl="1h")


@stint.task
async def in_python(word):
    chats.store([*await chats.aload([]), word])
