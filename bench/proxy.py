# SPDX-License-Identifier: MIT
"""Makes a Redis on a unix socket seem far away."""
import asyncio
import contextlib


class Proxy:
    """Passes each reply of Redis on after a delay. A round trip counts when a
    reply follows a command, so a pipeline counts once."""

    def __init__(self, path: str, delay_s: float) -> None:
        self.path, self.delay_s = path, delay_s
        self.n_connections = self.n_trips = 0

    async def serve(self, reader: asyncio.StreamReader,
                    writer: asyncio.StreamWriter) -> None:
        def arrive(data: bytes) -> None:
            nonlocal has_asked
            self.n_trips += has_asked
            has_asked = False
            if not writer.is_closing():
                writer.write(data)

        async def ask() -> None:
            nonlocal has_asked
            with contextlib.closing(commands):
                while data := await reader.read(1 << 20):
                    has_asked = True
                    commands.write(data)

        async def answer() -> None:
            while data := await replies.read(1 << 20):
                later(self.delay_s, arrive, data)
            later(self.delay_s, writer.close)

        has_asked, later = False, asyncio.get_running_loop().call_later
        self.n_connections += 1
        replies, commands = await asyncio.open_unix_connection(self.path)
        await asyncio.gather(ask(), answer(), return_exceptions=True)
