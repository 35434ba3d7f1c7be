"""A program for `router-hosts dev --test`: sends an HTTP request to db.lan:18000 three times a second.

It is sound, unless --bug adds one of the usual mistakes. docs/guides/ci.md lists the scenarios that each one fails.
"""

import argparse
import contextlib
import socket
import sys
import threading
import time

NAME = "db.lan"
PORT = 18000
PAUSE_SECONDS = 0.3
BUGS = [
    "no-retry",
    "retry-only-at-start",
    "nxdomain-is-fatal",
    "no-pause",
    "hang",
    "resolve-once",
    "keep-address",
    "first-address",
    "dead-thread",
]


def resolve(bug: str | None, is_first: bool) -> list[str]:
    """Looks the name up until that succeeds."""
    while True:
        try:
            return [str(found[4][0]) for found in socket.getaddrinfo(NAME, PORT, type=socket.SOCK_STREAM)]
        except socket.gaierror as error:
            print(f"cannot resolve {NAME}: {error}", file=sys.stderr)
            if bug in ("no-retry", "dead-thread"):
                sys.exit(1)
            if bug == "retry-only-at-start" and not is_first:
                sys.exit(1)
            if bug == "nxdomain-is-fatal" and error.errno == socket.EAI_NONAME:
                sys.exit(1)
            if bug == "hang":
                time.sleep(3600)
            if bug != "no-pause":
                time.sleep(PAUSE_SECONDS)


def send_request(addresses: list[str]) -> None:
    """Uses the first address that answers."""
    for address in addresses:
        try:
            with socket.create_connection((address, PORT), timeout=5) as connection:
                connection.sendall(b"HEAD / HTTP/1.0\r\n\r\n")
                if connection.recv(4096):
                    return
        except OSError as error:
            print(f"cannot use {address}: {error}", file=sys.stderr)


def subscribe() -> None:
    """Keeps a connection of its own. At a failed lookup, `sys.exit` ends only this thread."""
    while True:
        for address in resolve("dead-thread", is_first=False):
            with contextlib.suppress(OSError), socket.create_connection((address, PORT)) as connection:
                connection.sendall(b"HEAD / HTTP/1.1\r\nHost: db.lan\r\n\r\n")
                while connection.recv(4096):
                    pass
        time.sleep(PAUSE_SECONDS)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bug", choices=BUGS)
    bug: str | None = parser.parse_args().bug
    if bug == "dead-thread":
        threading.Thread(target=subscribe).start()
        bug = None

    addresses = resolve(bug, is_first=True)
    while True:
        send_request(addresses[:1] if bug == "first-address" else addresses)
        time.sleep(PAUSE_SECONDS)
        if bug != "resolve-once":
            current = resolve(bug, is_first=False)
            addresses = addresses if bug == "keep-address" else current


main()
