"""An application for move-test.sh: connects to db.lan again and again.

Two options each add a common bug. With --resolve-once, it never looks the name up again. With --keep-address, it looks
the name up, but prefers the address that has worked before.
"""

import socket
import sys
import time


def resolve() -> str:
    return socket.gethostbyname("db.lan")


def next_address(previous: str) -> str:
    if "--resolve-once" in sys.argv:
        return previous
    current = resolve()
    return previous if "--keep-address" in sys.argv else current


address = resolve()
while True:
    try:
        with socket.create_connection((address, 15432), timeout=5):
            print(f"connected to {address}", flush=True)
    except OSError as error:
        print(f"cannot reach {address}: {error}", flush=True)
    time.sleep(0.2)
    address = next_address(address)
