#!/usr/bin/env python3
"""Measures what an import and one change cost a node and its resolver.

    tests/benchmarks/change_cost.py BINARY [--names 10000 100000] [--resolvers unbound dnsmasq] [--limit-mib 128]

Each row is a new node with a real resolver on loopback, which asks only that node. Unbound gets local data and the zone
`lan`, as after `dns connect`. With `--domain example.com`, the names are outside that zone.

CPU times are seconds of node + resolver, until both are idle. `store` is the part of the import that the state store takes.
The change is the median of three new addresses. The gap is the longest time without an answer during those changes, for a
device that asks every 5 ms. Memory is the node's private memory (RssAnon) in MiB: its peak in the import and in the changes.
"""

import argparse
import json
import os
import re
import shutil
import socket
import statistics
import subprocess
import tempfile
import threading
import time
from contextlib import ExitStack
from pathlib import Path

WAIT_SECONDS_MAX = 120
ROW = "{:<9}{:>8}{:>14}{:>7}{:>14}{:>8}{:>12}{:>12}{:>10}"


def run(*command):
    done = subprocess.run(list(map(str, command)), check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, f"{command}:\n{done.stdout}\n{done.stderr}"
    return done.stdout


def until(what, is_done):
    end = time.monotonic() + WAIT_SECONDS_MAX
    while not is_done():
        assert time.monotonic() < end, f"waited {WAIT_SECONDS_MAX} s until {what}"
        time.sleep(0.05)


def free_port():
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return listener.getsockname()[1]


def cpu_seconds(task):
    """The CPU time of the process or thread with this directory in /proc."""
    fields = (task / "stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def ask(port, name):
    """The last four bytes of the reply to a query for an address, as an address; None without a reply."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(type=socket.SOCK_DGRAM) as device:
        device.settimeout(0.1)
        device.sendto(b"id\1\0\0\1\0\0\0\0\0\0" + labels + b"\0\0\1\0\1", ("127.0.0.1", port))
        try:
            return socket.inet_ntoa(device.recv(512)[-4:])
        except TimeoutError:
            return None


def unbound(directory, port, node_port):
    """The arguments of the resolver, and the settings of the node."""
    (directory / "unbound.conf").write_text(f"""server:
interface: 127.0.0.1@{port}
outgoing-interface: 127.0.0.1
do-ip6: no
username: ""
chroot: ""
pidfile: ""
directory: "{directory}"
use-syslog: no
module-config: iterator
do-not-query-localhost: no
local-zone: . static
local-zone: lan transparent
local-zone: com transparent
local-zone: 10.in-addr.arpa transparent
forward-zone:
name: .
forward-addr: 127.0.0.1@{node_port}
auth-zone:
name: lan
primary: 127.0.0.1@{node_port}
allow-notify: 127.0.0.1
zonefile: lan.zone
remote-control:
control-enable: yes
control-interface: "{directory}/control"
""")
    settings = f"""transfer = ["127.0.0.1:{port}"]
[unbound]
file = "{directory}/local-data.conf"
control = "{directory}/control"
settings = "{directory}/unbound.conf"
"""
    return ["-d", "-c", directory / "unbound.conf"], settings


def dnsmasq(directory, port, node_port):
    """As `unbound`."""
    arguments = ["-k", "-C", "/dev/null", "--no-resolv", "--no-hosts", "--bind-interfaces", "--listen-address=127.0.0.1"]
    arguments += [f"--port={port}", f"--addn-hosts={directory}/hosts", f"--pid-file={directory}/pid", "--log-facility=-"]
    arguments += [f"--server=/lan/127.0.0.1#{node_port}"]
    return arguments, f'[[hooks.on_success]]\nname = "reload"\ncommand = "kill -HUP $(cat {directory}/pid)"\n'


RESOLVERS = {"unbound": unbound, "dnsmasq": dnsmasq}


class Machine:
    """A node and its resolver, which end with `stack`."""

    def __init__(self, stack, options, resolver):
        self.stack = stack
        self.binary = options.binary
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.directory.chmod(0o755)
        self.port = free_port()
        node_port = free_port()
        arguments, settings = RESOLVERS[resolver](self.directory, self.port, node_port)

        places = ["--dir", self.directory / "node", "--hosts", self.directory / "hosts", "--address", f"127.0.0.1:{free_port()}"]
        run(self.binary, "cluster", "init", "--no-service", "--no-connect", *places)
        config = self.directory / "node/node.toml"
        text = re.sub(r"(?m)^\[(web|health)\]\n(?:(?!\[).*\n)*", "", config.read_text())
        text = text.replace("[node]\n", f"[node]\nmax_memory_bytes = {options.limit_mib << 20}\n")
        text += f'\n[health]\nlisten = "127.0.0.1:{free_port()}"\n[resolver]\naddress = "127.0.0.1:{self.port}"\n'
        config.write_text(f'{text}[dns]\nzones = ["lan"]\nlisten = ["127.0.0.1:{node_port}"]\n{settings}')

        self.resolver = self.start(shutil.which(resolver) or f"/usr/sbin/{resolver}", *arguments)
        self.node = self.start(self.binary, "serve", "--config", config)
        until("the node answers", lambda: ask(node_port, "lan"))
        self.measure("first.lan", "10.255.0.1", "host", "add", "first.lan", "10.255.0.1")

    def start(self, *command):
        """Returns the directory of the new process in /proc."""
        process = self.stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.stack.callback(process.kill)
        return Path(f"/proc/{process.pid}")

    def client(self, *arguments):
        return run(self.binary, "--config", self.directory / "node/client.toml", *arguments)

    def store_seconds(self):
        return sum(cpu_seconds(task) for task in self.node.glob("task/*") if (task / "comm").read_text() == "state\n")

    def is_idle(self):
        before = cpu_seconds(self.node) + cpu_seconds(self.resolver)
        time.sleep(1)
        return cpu_seconds(self.node) + cpu_seconds(self.resolver) - before < 0.07

    def watch(self, stop, result):
        answered = time.monotonic()
        while not stop.wait(0.005):
            private_kib = int(re.search(r"RssAnon:\s*(\d+)", (self.node / "status").read_text())[1])
            result["mib"] = max(result["mib"], private_kib >> 10)
            has_answer = ask(self.port, "first.lan")
            result["gap"] = max(result["gap"], time.monotonic() - answered)
            if has_answer:
                answered = time.monotonic()

    def measure(self, name, address, *command):
        """The cost of a command that gives `name` this address."""
        result = {"node": -cpu_seconds(self.node), "resolver": -cpu_seconds(self.resolver), "mib": 0, "gap": 0}
        stop = threading.Event()
        watcher = threading.Thread(target=self.watch, args=(stop, result))
        watcher.start()
        try:
            self.client(*command)
            until(f"the resolver has {name}", lambda: ask(self.port, name) == address)
            until("node and resolver are idle", self.is_idle)
        finally:
            stop.set()
            watcher.join()
        result["node"] += cpu_seconds(self.node)
        result["resolver"] += cpu_seconds(self.resolver)
        return result


def median_cpu(results):
    return " + ".join(f"{statistics.median(result[part] for result in results):.2f}" for part in ("node", "resolver"))


def measure_row(machine, count, domain):
    hosts = [(f"host-{number}.{domain}", socket.inet_ntoa(((10 << 24) + number + 1).to_bytes(4, "big"))) for number in range(count)]
    file = machine.directory / "import.hosts"
    file.write_text("".join(f"{address} {name}\n" for name, address in hosts))
    imported = machine.measure(*hosts[-1], "host", "import", file)
    store = machine.store_seconds()

    name, _ = hosts[count // 2]
    addresses = ["10.255.1.1", "10.255.1.2", "10.255.1.3"]
    changes = [machine.measure(name, address, "host", "update", name, "--ip", address) for address in addresses]
    gap_ms = round(1000 * max(change["gap"] for change in changes))
    peak = max(change["mib"] for change in changes)
    estimate = json.loads(machine.client("status", "-f", "json"))["nodes"][0]["memory"]["needed_bytes"] >> 20
    return median_cpu([imported]), f"{store:.2f}", median_cpu(changes), gap_ms, imported["mib"], peak, estimate


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--names", type=int, nargs="+", default=[10_000, 100_000])
    parser.add_argument("--resolvers", nargs="+", choices=RESOLVERS, default=list(RESOLVERS))
    parser.add_argument("--domain", choices=["lan", "example.com"], default="lan")
    parser.add_argument("--limit-mib", type=int, default=0, help="the memory limit of the node")
    options = parser.parse_args()

    print(ROW.format("resolver", "names", "import CPU", "store", "change CPU", "gap ms", "import MiB", "change MiB", "estimate"))
    for resolver in options.resolvers:
        for count in options.names:
            with ExitStack() as stack:
                row = measure_row(Machine(stack, options, resolver), count, options.domain)
                print(ROW.format(resolver, count, *row), flush=True)


if __name__ == "__main__":
    main()
