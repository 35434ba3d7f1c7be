#!/usr/bin/env python3
"""Measures what the state store costs in writes, and what it gains at a start.

    tests/benchmarks/state_store.py BINARY [--hosts 200 3000 30000] [--loads import imports changes] [--changes 5000]

Each row is a new node, with the store or without it (a memory limit of 128 MiB). It imports the hosts. With the load `imports`,
three more imports replace the comments; with `changes`, single changes follow.

`MiB` is what the node has sent to the disk for the load and a normal stop (`ru_oublock`), so TMPDIR must be on a disk.
A start is in CPU seconds until the hosts file exists: the median of three, with a copy of the files from a kill 12 s after the
load, and from the stop.
"""

import argparse
import json
import os
import re
import shutil
import signal
import socket
import statistics
import subprocess
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

from change_cost import free_port, run, until

ROW = "{:<9}{:>7}{:>7}{:>8}{:>12}{:>12}"


class Node:
    def __init__(self, binary, directory, has_store):
        self.binary = binary
        self.directory = directory
        self.hosts = directory / "hosts"
        self.data = directory / "node/data"
        self.config = directory / "node/node.toml"
        places = ["--dir", directory / "node", "--hosts", self.hosts, "--address", f"127.0.0.1:{free_port()}"]
        run(binary, "cluster", "init", "--no-service", "--no-connect", *places)
        text = re.sub(r"(?m)^\[(web|health|resolver)\]\n(?:(?!\[).*\n)*", "", self.config.read_text())
        text = text.replace("[node]\n", f"[node]\nmax_memory_bytes = {0 if has_store else 128 << 20}\n")
        self.config.write_text(f'{text}\n[health]\nlisten = "127.0.0.1:{free_port()}"\n')

    @contextmanager
    def running(self, end):
        """Runs the node, and ends it with this signal. `usage` then has what it has used."""
        self.hosts.unlink(missing_ok=True)
        command = [self.binary, "serve", "--config", self.config]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                until("the hosts file exists", self.hosts.exists)
                yield process
            finally:
                os.kill(process.pid, end)
                self.usage = os.wait4(process.pid, 0)[2]

    def client(self, *arguments):
        return run(self.binary, "--config", self.directory / "node/client.toml", *arguments)

    def import_hosts(self, count, comment):
        file = self.directory / "import.hosts"
        address = lambda number: socket.inet_ntoa(((10 << 24) + number + 1).to_bytes(4, "big"))
        file.write_text("".join(f"{address(number)} host-{number}.lan # {comment}\n" for number in range(count)))
        self.client("host", "import", file, "--conflict", "replace", "--wait")

    def revision(self):
        return json.loads(self.client("status", "-f", "json"))["nodes"][0]["revision"]

    def change_hosts(self, count):
        """Makes about so many single changes."""
        end = self.revision() + count
        while (revision := self.revision()) < end:
            self.client("bench", "--writers", 64, "--for", "1s", "--hosts", 64, "--prefix", f"from-{revision}")

    def start_seconds(self, files):
        seconds = []
        for _ in range(3):
            shutil.rmtree(self.data)
            shutil.copytree(files, self.data)
            with self.running(signal.SIGKILL):
                pass
            seconds.append(self.usage.ru_utime + self.usage.ru_stime)
        return f"{statistics.median(seconds):.2f}"


def measure_row(node, load, count, changes):
    killed = node.directory / "killed"
    with node.running(signal.SIGTERM) as process:
        for number in range(4 if load == "imports" else 1):
            node.import_hosts(count, f"import {number}")
        if load == "changes":
            node.change_hosts(changes)
        # The node looks every 10 s for a write that a load has deferred.
        time.sleep(12)
        process.send_signal(signal.SIGSTOP)
        shutil.copytree(node.data, killed)
        process.send_signal(signal.SIGCONT)
    written = f"{node.usage.ru_oublock * 512 / 2**20:.1f}"
    stopped = shutil.copytree(node.data, node.directory / "stopped")
    return written, node.start_seconds(killed), node.start_seconds(stopped)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--hosts", type=int, nargs="+", default=[200, 3000, 30_000])
    loads = ["import", "imports", "changes"]
    parser.add_argument("--loads", nargs="+", choices=loads, default=loads)
    parser.add_argument("--changes", type=int, default=5000)
    options = parser.parse_args()

    print(ROW.format("load", "hosts", "store", "MiB", "after kill", "after stop"))
    for load in options.loads:
        for count in options.hosts:
            for has_store in (True, False):
                with tempfile.TemporaryDirectory() as directory:
                    node = Node(options.binary, Path(directory), has_store)
                    row = measure_row(node, load, count, options.changes)
                    print(ROW.format(load, count, "yes" if has_store else "no", *row), flush=True)


if __name__ == "__main__":
    main()
