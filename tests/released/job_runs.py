"""Runs one job of jobs.toml with one program. jobs.py starts it as process 1 of new namespaces, in a directory with the files.

Usage: job_runs.py commands|machines PROGRAM LINE...

It writes the result of each line to results.json. The network has no way out.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

HOUSEHOLD = Path(__file__).resolve().parents[1] / "system/household"
# The upstream server of a machine of `household/boot`.
GATEWAY = "10.9.0.1"
WAIT_LIMIT_S = 60


def run_commands(program, lines):
    """Yields the result of each command, with the hosts afterwards. Runs under `dev --run`."""
    for line in lines:
        result = result_of(run([program, "-f", "json", *shlex.split(line)]))
        rows = subprocess.check_output([program, "export"], text=True)
        hosts_file = subprocess.check_output([program, "host", "export", "--to", "hosts"], text=True)
        result["rows"] = json.loads(rows)
        result["hosts_file"] = [row for row in hosts_file.splitlines() if not row.startswith("#")]
        yield result


def run_on_machines(program, lines):
    """Yields the result of each `MACHINE: ARGUMENTS` and `MACHINE$ SCRIPT`."""
    prepare_lan(program)
    machines = {}
    invitation = ""
    for line in lines:
        name, mark, text = re.fullmatch(r"(\w+)([:$]) (.*)", line).groups()
        if name not in machines:
            machines[name] = boot(name, 11 + len(machines))
        enter = ["nsenter", "--mount", "--net", "--uts", "--pid", f"--target={machines[name][1]}", "env", "-C", "/run/share"]

        if mark == "$":
            yield result_of(repeat_until_success([*enter, "sh", "-ec", text]))
            continue

        arguments = shlex.split(text.replace("INVITATION", invitation))
        result = result_of(run([*enter, "router-hosts", "-f", "json", *arguments]))
        if printed := re.search(r"rh1-\w+", json.dumps(result["output"])):
            invitation = printed[0]
        yield result


def prepare_lan(program):
    """Creates the switch, the upstream DNS server, and the directory `house` that `boot` needs."""
    files = list(Path().iterdir())
    share = Path("house/share")
    share.mkdir(parents=True)
    for file in files:
        shutil.move(file, share)
    Path("house/upgrade").touch()
    Path("house/program").symlink_to(program)
    Path("house/systemctl").symlink_to(HOUSEHOLD / "systemctl")
    os.environ["PATH"] = "/run/tools:/usr/sbin:/usr/bin:/sbin:/bin"
    shell(f"""
        # Without an address of its own, a bridge changes its MAC when a machine boots.
        ip link add lan address 02:00:00:00:00:01 type bridge
        ip address add {GATEWAY}/24 dev lan
        ip link set lan up
        dnsmasq --conf-file=/dev/null --pid-file= --no-resolv --no-hosts --address=/#/ --address=/com/192.0.2.1 --local=/com/
    """)


def boot(name, number):
    """Starts a machine with dnsmasq. Returns its `unshare`, which must stay referenced, and the id of its process 1."""
    namespaces = ["unshare", "--mount", "--net", "--uts", "--pid", "--fork", "--mount-proc"]
    arguments = [Path(name).resolve(), Path("house").resolve(), name, "pair"]
    machine = subprocess.Popen([*namespaces, HOUSEHOLD / "boot", *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    if machine.stdout.readline() != b"ready\n":
        sys.exit(f"{name} has not booted")

    init = subprocess.check_output(["pgrep", "-P", str(machine.pid)], text=True).strip()
    shell(f"""
        ip link add {name} type veth peer name eth0 netns {init}
        ip link set {name} master lan up
        nsenter --mount --net --uts --pid --target={init} sh -ec '
            ip address add 10.9.0.{number}/24 dev eth0
            ip link set eth0 up
            ip route add default via {GATEWAY}
            systemctl boot'
    """)
    return machine, init


def result_of(ended):
    # Notes for people can precede the error.
    errors = [json.loads(line)["error"] for line in ended.stderr.splitlines() if line.startswith('{"error"')]
    try:
        output = json.loads(ended.stdout)
    except json.JSONDecodeError:
        output = ended.stdout.splitlines()
    return {"status": ended.returncode, "output": output, "error": errors[-1] if errors else None}


def repeat_until_success(command):
    deadline = time.monotonic() + WAIT_LIMIT_S
    while (ended := run(command)).returncode != 0:
        if time.monotonic() > deadline:
            sys.exit(f"`{command[-1]}` still fails after {WAIT_LIMIT_S} s:\n{ended.stdout}{ended.stderr}")
        time.sleep(0.2)
    return ended


def run(command):
    return subprocess.run(command, check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300)


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["commands", binary, *job]:
            shell("ip link set lo up")
            os.execv(binary, [binary, "dev", "--nodes", "1", "--run", sys.executable, __file__, "under-dev", binary, *job])
        case ["under-dev", binary, *job]:
            results = list(run_commands(binary, job))
        case ["machines", binary, *job]:
            results = list(run_on_machines(binary, job))
        case _:
            sys.exit(__doc__)
    Path("results.json").write_text(json.dumps(results))
