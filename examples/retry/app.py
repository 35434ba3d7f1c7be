"""An application for dns-test.sh: looks db.lan up until that succeeds. With --no-retry, it gives up at once."""

import socket
import sys
import time


def resolve(name: str, retries: bool) -> str:
    while True:
        try:
            return str(socket.getaddrinfo(name, None)[0][4][0])
        except socket.gaierror as error:
            print(f"cannot resolve {name}: {error}", file=sys.stderr)
            if not retries:
                sys.exit(1)
            time.sleep(0.2)


print(resolve("db.lan", retries="--no-retry" not in sys.argv))
