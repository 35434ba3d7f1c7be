"""Writes to Redis at db.lan ten times a second, and keeps a report in /run/client.json.

Usage: database_client.py SERVER...

The client also asks each server for its role. The primary is the one that was promoted last. `late` is the longest time in
seconds for which the client could reach that server, and the name gave another address. `answers` has the addresses of the
name, in order. SIGHUP starts a new report.
"""

import json
import os
import signal
import socket
import sys
import threading
import time

roles = dict.fromkeys(sys.argv[1:], b"")
report = {}
promoted = sys.argv[1]


def call(address, command):
    try:
        with socket.create_connection((address, 6379), timeout=0.5) as connection:
            connection.sendall(command + b"\r\n")
            return connection.recv(4096)
    except OSError:
        return b""


def watch(server):
    global promoted
    was_replica = False
    while True:
        role = call(server, b"ROLE")
        if was_replica and b"master" in role:
            promoted = server
        if role:
            was_replica = b"slave" in role
        roles[server] = role
        time.sleep(0.1)


def write():
    while True:
        for address in report["answers"][-1:]:
            if call(address, b"INCR counter").startswith(b":"):
                report["written_to"] = address
        time.sleep(0.1)


def start_report(*_):
    report.update(late=0.0, answers=[], written_to=None)


def resolve():
    try:
        return socket.gethostbyname("db.lan")
    except OSError:
        return None


start_report()
signal.signal(signal.SIGHUP, start_report)
for server in roles:
    threading.Thread(target=watch, args=[server], daemon=True).start()
threading.Thread(target=write, daemon=True).start()

wrong_since = None
while True:
    answer = resolve()
    if answer and report["answers"][-1:] != [answer]:
        report["answers"].append(answer)
    report["primaries"] = [server for server, role in roles.items() if b"master" in role]
    if answer and promoted in report["primaries"] and answer != promoted:
        wrong_since = wrong_since or time.monotonic()
        report["late"] = max(report["late"], time.monotonic() - wrong_since)
    else:
        wrong_since = None
    with open("/run/client.new", "w") as file:
        json.dump(report, file)
    os.replace("/run/client.new", "/run/client.json")
    time.sleep(0.1)
