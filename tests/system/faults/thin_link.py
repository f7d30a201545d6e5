#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A thin link between two unix sockets. All connections take turns at one
rate in each direction. Replies may also come some seconds late.
Run: thin_link.py LISTEN TARGET BYTES_PER_SECOND [SECONDS]."""
import asyncio
import contextlib
import sys

PACKET = 1500


async def carry(source: asyncio.StreamReader, sink: asyncio.StreamWriter,
                wire: asyncio.Lock, rate: float, delay: float = 0) -> None:
    with contextlib.suppress(OSError), contextlib.closing(sink):
        while data := await source.read(max(PACKET, int(rate / 100))):
            async with wire:
                if len(data) >= PACKET:
                    await asyncio.sleep(len(data) / rate)
            await asyncio.sleep(delay)
            sink.write(data)
            await sink.drain()


async def serve(listen: str, target: str, rate: float,
                delay: float = 0) -> None:
    up, down = asyncio.Lock(), asyncio.Lock()

    async def link(reader: asyncio.StreamReader,
                   writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_unix_connection(target)
        await asyncio.gather(carry(reader, far_writer, up, rate),
                             carry(far_reader, writer, down, rate, delay))

    server = await asyncio.start_unix_server(link, listen, limit=PACKET)
    await server.serve_forever()


asyncio.run(serve(sys.argv[1], sys.argv[2], *map(float, sys.argv[3:])))
