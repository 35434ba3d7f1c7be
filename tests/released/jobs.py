#!/usr/bin/env python3
"""Runs the jobs of jobs.toml with two programs, and fails on a difference that the changelog does not announce.

Usage: tests/released/jobs.py PROGRAM_OF_THE_RELEASE PROGRAM
"""

import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import tomllib
from fnmatch import fnmatchcase
from pathlib import Path

HERE = Path(__file__).resolve().parent

# Only the type of these values is compared: sentences for people, and what differs between two runs.
SENTENCES = {"message", "hint"}
OF_THE_RUN = {"revision", "previous", "version", "request_id"}
ID_OR_TIME = re.compile(r"\b[0-9A-Z]{26}\b|\d{4}-\d\d-\d\dT[\d:.]+Z")
ABSENT = "(absent)"


def main(released, current):
    spec = tomllib.loads((HERE / "jobs.toml").read_text())
    found = {}
    for job, text in spec["jobs"].items():
        commands = text.strip().splitlines()
        old = run_job(released, commands, spec["files"])
        new = run_job(current, commands, spec["files"])
        for number, (command, before, after) in enumerate(zip(commands, old, new, strict=True), 1):
            print(f"{job}.{number}: status {before['status']} and {after['status']}: {command}", flush=True)
            found.update(differences(f"{job}.{number}", before, after))

    faults = list(judge(found, spec.get("allowed", [])))
    if faults:
        sys.exit("\n".join(faults))
    print(f"the changelog announces all {len(found)} differences")


def run_job(program, commands, files):
    """Returns the result of each command, on a new cluster of one node."""
    program = Path(program).resolve()
    environment = {key: value for key, value in os.environ.items() if not key.startswith("ROUTER_HOSTS_")}
    environment["ROUTER_HOSTS_NO_LAN_PROBE"] = "1"
    with tempfile.TemporaryDirectory() as directory:
        for name, text in files.items():
            Path(directory, name).write_text(text)
        inside = [sys.executable, HERE / "jobs.py", "--inside", program, *commands]
        dev = run([program, "dev", "--nodes", "1", "--run", *inside], cwd=directory, env=environment)
        if dev.returncode != 0:
            sys.exit(f"{program} cannot run {commands}:\n{dev.stderr}")
        return json.loads(Path(directory, "results.json").read_text())


def record(program, commands):
    """Runs under `dev --run`, and writes results.json."""
    results = []
    for command in commands:
        ended = run([program, "-f", "json", *shlex.split(command)])
        # Notes for people can precede the error.
        errors = [json.loads(line) for line in ended.stderr.splitlines() if line.startswith("{")]
        error = errors[-1]["error"] if errors else None
        if ended.returncode != 0 and (error is None or error["reason"] == "INVALID_ARGUMENT"):
            sys.exit(f"`{command}` is mistyped, or has crashed:\n{ended.stderr}")

        rows = subprocess.check_output([program, "export"], text=True)
        hosts_file = subprocess.check_output([program, "host", "export", "--to", "hosts"], text=True)
        results.append({
            "status": ended.returncode,
            "output": json.loads(ended.stdout) if ended.stdout.startswith(("{", "[")) else ended.stdout.splitlines(),
            "error": error,
            "rows": json.loads(rows),
            "hosts_file": [line for line in hosts_file.splitlines() if not line.startswith("#")],
        })
    Path("results.json").write_text(json.dumps(normalized(results)))


def run(command, **options):
    return subprocess.run(command, check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=600, **options)


def normalized(value, key=None):
    if isinstance(value, dict):
        return {name: normalized(item, name) for name, item in value.items()}
    if isinstance(value, list):
        return [normalized(item, key) for item in value]
    if key in SENTENCES or key in OF_THE_RUN:
        return type(value).__name__
    if isinstance(value, str):
        return ID_OR_TIME.sub("*", value)
    return value


def differences(path, old, new):
    """Yields the path of each value that differs, with both values as text."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in sorted(old.keys() | new.keys()):
            yield from differences(f"{path}.{key}", old.get(key, ABSENT), new.get(key, ABSENT))
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, (before, after) in enumerate(zip(old, new, strict=True)):
            yield from differences(f"{path}.{index}", before, after)
    elif type(old) is not type(new) or old != new:
        yield path, f"{json.dumps(old)} became {json.dumps(new)}"


def judge(found, allowed):
    """Yields the differences that are not allowed, and the allowances that are unused or not in the changelog."""
    newest = (HERE.parents[1] / "CHANGELOG.md").read_text().split("\n## ")[1]
    section = re.search(r"Check your scripts.*?\n\n(.*?)(\n\n|\Z)", newest, re.DOTALL)
    announced = " ".join(section[1].split()) if section else ""

    covered = set()
    for entry in allowed:
        if entry["changelog"] not in announced:
            yield f"'Check your scripts' in CHANGELOG.md lacks: {entry['changelog']}"
        for pattern in entry["paths"]:
            paths = {path for path in found if fnmatchcase(path, pattern)}
            if not paths:
                yield f"{pattern} is allowed to differ, but does not"
            covered |= paths
    for path, difference in found.items():
        if path not in covered:
            yield f"{path}: {difference}"


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--inside", binary, *lines]:
            record(binary, lines)
        case [old_binary, new_binary]:
            main(old_binary, new_binary)
        case _:
            sys.exit(__doc__)
