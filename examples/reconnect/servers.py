"""The servers for move-test.sh: accepts connections on port 15432 of each given address, and closes them at once."""

import select
import socket
import sys

servers = [socket.create_server((address, 15432)) for address in sys.argv[1:]]
while True:
    ready, _, _ = select.select(servers, [], [])
    for server in ready:
        connection, _ = server.accept()
        connection.close()
