#!/usr/bin/env python3
"""Measures what the running processes of router-hosts cost on an idle machine. As root, on that machine:

    tests/benchmarks/idle.py [--seconds 60] [PROCESS-ID...]

A wakeup is a voluntary context switch of a thread. The figures include all threads, but no child process such as keepalived.
The thread `failpoints` exists only in a test build, and is left out.
"""

import argparse
import time
from pathlib import Path


def running():
    """The ids of the processes of router-hosts."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "comm").read_text().strip() == "router-hosts":
                found.append(int(process.name))
        except (FileNotFoundError, ProcessLookupError):
            continue
    return sorted(found)


def counters(process):
    """The wakeups and the nanoseconds of CPU time of each thread, by its id."""
    found = {}
    for thread in Path(f"/proc/{process}/task").glob("*"):
        try:
            status = dict(line.split(":", 1) for line in (thread / "status").read_text().splitlines())
            nanoseconds = int((thread / "schedstat").read_text().split()[0])
        except (FileNotFoundError, ProcessLookupError):
            continue
        if status["Name"].strip() != "failpoints":
            found[thread.name] = (int(status["voluntary_ctxt_switches"]), nanoseconds)
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("processes", type=int, nargs="*", metavar="PROCESS-ID")
    arguments = parser.parse_args()
    processes = arguments.processes or running()
    if not processes:
        parser.error("router-hosts does not run on this machine")

    commands = {process: Path(f"/proc/{process}/cmdline").read_text().split("\0")[1:3] for process in processes}
    first = {process: counters(process) for process in processes}
    last = {process: {} for process in processes}
    # A thread for blocking work ends after 10 idle seconds, and its counters with it.
    for _ in range(arguments.seconds):
        time.sleep(1)
        for process in processes:
            last[process] |= counters(process)

    print("| Process | Wakeups a second | CPU ms a minute |\n|---|---|---|")
    for process in processes:
        wakeups = nanoseconds = 0
        for thread, (wakeups_now, nanoseconds_now) in last[process].items():
            wakeups_before, nanoseconds_before = first[process].get(thread, (0, 0))
            wakeups += wakeups_now - wakeups_before
            nanoseconds += nanoseconds_now - nanoseconds_before
        command = " ".join(commands[process])
        cpu_ms = nanoseconds / 1e6 * 60 / arguments.seconds
        print(f"| {process} `{command}` | {wakeups / arguments.seconds:.1f} | {cpu_ms:.0f} |")


if __name__ == "__main__":
    main()
