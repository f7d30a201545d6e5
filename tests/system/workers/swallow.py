#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A proxy before Redis that lets connections hang silently.

Run: swallow.py LISTEN REDIS FLAG, with the paths of two sockets and a file.
While the file exists, a connection that sends BZPOPMIN stays open, but nothing
of it reaches Redis any more."""
import asyncio
import contextlib
import os
import sys

LISTEN, REDIS, FLAG = sys.argv[1:]


async def copy(reader, writer):
    hangs = False
    with contextlib.suppress(OSError):
        while data := await reader.read(65536):
            hangs |= b"\r\nBZPOPMIN\r\n" in data[:32] and os.path.exists(FLAG)
            if not hangs:
                writer.write(data)
    writer.close()


async def serve(reader, writer):
    from_redis, to_redis = await asyncio.open_unix_connection(REDIS)
    await asyncio.gather(copy(reader, to_redis), copy(from_redis, writer))


async def main():
    server = await asyncio.start_unix_server(serve, LISTEN)
    await server.serve_forever()


asyncio.run(main())
