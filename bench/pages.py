# SPDX-License-Identifier: MIT
"""Live pages for bench/broker: pages.py PORT N. Prints a line when all follow
the events, and at SIGTERM how many still do and how many bytes they read."""
import selectors
import signal
import socket
import sys


def main(port: int, n: int) -> None:
    pages, room, total = selectors.DefaultSelector(), bytearray(1 << 20), 0
    for _ in range(n):
        link = socket.create_connection(("127.0.0.1", port))
        link.sendall(b"GET /api/v1/events/stream HTTP/1.1\r\n"
                     b"Host: localhost\r\n\r\n")
        if not link.recv(4096).startswith(b"HTTP/1.1 200"):
            sys.exit("the broker refused a live page")
        pages.register(link, selectors.EVENT_READ, link)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        print("open", flush=True)
        while True:
            for key, _ in pages.select():
                got = key.data.recv_into(room)
                total += got
                if not got:
                    pages.unregister(key.data)
    finally:
        print(len(pages.get_map()), total)


main(int(sys.argv[1]), int(sys.argv[2]))
