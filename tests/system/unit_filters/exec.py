"""Runs a program under the seccomp filters that systemd derives from a unit (systemd.exec(5)).

    exec.py UNIT PROGRAM [ARGUMENT...]

It applies SystemCallFilter, SystemCallErrorNumber and RestrictAddressFamilies. The first line of each filter must be a list of
what is allowed. systemd-analyze has the groups of system calls.
"""

import errno
import os
import socket
import subprocess
import sys
from pathlib import Path

import seccomp


def values(key):
    """The values of all lines of the unit with this key."""
    lines = Path(sys.argv[1]).read_text().splitlines()
    return [line.removeprefix(f"{key}=") for line in lines if line.startswith(f"{key}=")]


def calls(names):
    """The system calls with these names, and those in the groups among them."""
    found = set()
    for name in names:
        if name.startswith("@"):
            listed = subprocess.check_output(["systemd-analyze", "syscall-filter", name], text=True)
            members = (line.strip() for line in listed.splitlines()[1:])
            found |= calls(member for member in members if member and not member.startswith("#"))
        else:
            found.add(name)
    return found


def call_filter():
    allowed = calls(["@default"])
    for value in values("SystemCallFilter"):
        listed = calls(value.removeprefix("~").split())
        allowed = allowed - listed if value.startswith("~") else allowed | listed
    [error] = values("SystemCallErrorNumber")
    rules = seccomp.SyscallFilter(seccomp.ERRNO(getattr(errno, error)))
    for name in allowed:
        # A negative number means that this architecture lacks the call.
        if seccomp.resolve_syscall(seccomp.Arch.NATIVE, name) >= 0:
            rules.add_rule(seccomp.ALLOW, name)
    return rules


def family_filter():
    [names] = values("RestrictAddressFamilies")
    allowed = {getattr(socket, name) for name in names.split()}
    rules = seccomp.SyscallFilter(seccomp.ALLOW)
    for family in set(range(64)) - allowed:
        rules.add_rule(seccomp.ERRNO(errno.EAFNOSUPPORT), "socket", seccomp.Arg(0, seccomp.EQ, family))
    return rules


# The filter of calls is the last one: it may forbid the loading of another.
for rules in [family_filter(), call_filter()]:
    rules.load()
os.execv(sys.argv[2], sys.argv[2:])
