"""Makes two TAP interfaces, and carries each frame to the other one after a delay. Node.js cannot open a TAP."""

import asyncio
import fcntl
import os
import struct
import sys
from contextlib import suppress

TUNSETIFF = 0x400454CA
IFF_TAP_NO_PI = 0x1002


def tap(name: str) -> int:
    end = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(end, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP_NO_PI))
    return end


def deliver(end: int, frame: bytes) -> None:
    # An interface that is down loses the frame.
    with suppress(OSError):
        os.write(end, frame)


loop = asyncio.new_event_loop()
one, other, delay = tap(sys.argv[1]), tap(sys.argv[2]), int(sys.argv[3]) / 1000
loop.add_reader(one, lambda: loop.call_later(delay, deliver, other, os.read(one, 65536)))
loop.add_reader(other, lambda: loop.call_later(delay, deliver, one, os.read(other, 65536)))
loop.add_reader(sys.stdin, loop.stop)
print("ready", flush=True)
loop.run_forever()
