#!/usr/bin/env python3
"""Runs the jobs of jobs.toml with the last release and with another program, and fails on a difference without an upgrade step.

Usage, as root: tests/released/jobs.py PROGRAM_OF_THE_RELEASE PROGRAM
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
RUNS_AT_ONCE = 4

# Only the type of these values is compared: sentences for people, and what differs between two runs.
SENTENCES = {
    *("message", "hint", "explanation", "summary", "text", "effect", "fact", "problem"),
    *("danger", "caveat", "detail", "details", "untested"),
}
OF_THE_RUN = {
    *("revision", "previous", "version", "request_id", "token", "alarm", "answered_by", "follows", "digest", "sha256"),
    *("term", "last_log_index", "applied", "answered_revision", "log_bytes", "limit_bytes", "needed_bytes"),
    *("writes", "runs", "coalesced", "duration_ms", "round_trip_ms", "wrong_seconds", "for_ms"),
}
# A node reports this only after a recent write.
OCCASIONAL = {"flush_ms"}
# With another type, these keys have the id of a host, the name of a node, and the number of a line.
AMBIGUOUS_KEYS = {("id", int), ("node", int), ("line", str)}
ULID = re.compile(r"\b[0-9A-Z]{26}\b")
TIME_OR_IDENTITY = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z|(?<=^node:)\d+$")
ABSENT = "(absent)"


@dataclass
class Release:
    """What the release knows. A key or code that it does not know is new, and no difference."""

    # The places of all its keys, such as `status.output.nodes.name`: the command, and the path without positions.
    places: set[str]
    has_code: Callable[[str], bool]


def main(released, current):
    spec = tomllib.loads((HERE / "jobs.toml").read_text())
    jobs = [(kind, name, text.strip().splitlines()) for kind in ("commands", "machines") for name, text in spec[kind].items()]
    breaks = spec.get("breaks", [])
    with ThreadPoolExecutor(RUNS_AT_ONCE) as pool:
        runs = []
        for kind, name, lines in jobs:
            old_run = pool.submit(run_job, released, kind, name, lines, spec["files"])
            new_run = pool.submit(run_job, current, kind, name, upgraded(name, lines, breaks), spec["files"])
            runs.append((old_run, new_run))

    steps = []
    for (_, name, lines), (old_run, new_run) in zip(jobs, runs, strict=True):
        for number, (line, old, new) in enumerate(zip(lines, old_run.result(), new_run.result(), strict=True), 1):
            print(f"{name}.{number}: status {old['status']} and {new['status']}: {line}")
            if old["error"] and old["error"]["reason"] == "INVALID_ARGUMENT":
                sys.exit(f"{name}.{number} is mistyped")
            command = re.sub(r"^\w+[:$] ", "", line).split()[0]
            steps.append((f"{name}.{number}", command, old, new))

    binary = Path(released).read_bytes()
    known_places = {place for _, command, old, _ in steps for place in places(command, old)}
    release = Release(known_places, has_code=lambda code: code.encode() in binary)
    found = {}
    for path, command, old, new in steps:
        found.update(differences(path, old, without_news(release, command, new)))

    changelog = (HERE.parents[1] / "CHANGELOG.md").read_text()
    faults = list(judge(found, breaks, upgrade_steps(changelog)))
    if faults:
        sys.exit("\n".join(faults))
    print(f"{len(steps)} steps; each of the {len(found)} differences has an upgrade step")


def upgraded(job: str, lines: list[str], breaks: list[dict[str, Any]]) -> list[str]:
    """Returns the lines of a job after a user has followed the upgrade steps."""
    new_lines = {path: line for entry in breaks for path, line in entry.get("lines", {}).items()}
    return [new_lines.get(f"{job}.{number}", line) for number, line in enumerate(lines, 1)]


def run_job(program, kind, name, lines, files):
    """Returns the result of each line. The kernel ends all processes of the job with the first one."""
    environment = {key: value for key, value in os.environ.items() if not key.startswith("ROUTER_HOSTS_")}
    environment["ROUTER_HOSTS_NO_LAN_PROBE"] = "1"
    namespaces = ["unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc"]
    command = [*namespaces, sys.executable, HERE / "job_runs.py", kind, Path(program).resolve(), *lines]

    # On a disk: a node with its data in memory behaves differently.
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        for file, text in files.items():
            Path(directory, file).write_text(text)
        ended = subprocess.run(
            command, cwd=directory, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900, check=False
        )
        if ended.returncode != 0:
            sys.exit(f"{program} cannot run the job {name}:\n{ended.stderr}")
        results = json.loads(Path(directory, "results.json").read_text())

    # The ids of rows are numbered, so that a host with a new id is a difference.
    row_ids = dict.fromkeys(ULID.findall(json.dumps([result.get("rows") for result in results])))
    return normalized(results, {row_id: f"row-{number}" for number, row_id in enumerate(row_ids, 1)})


def normalized(value, row_names, key=None):
    if isinstance(value, dict):
        return {name: normalized(item, row_names, name) for name, item in value.items() if name not in OCCASIONAL}
    if isinstance(value, list):
        return [normalized(item, row_names, key) for item in value]
    if key in SENTENCES or key in OF_THE_RUN or (key, type(value)) in AMBIGUOUS_KEYS:
        return type(value).__name__
    if isinstance(value, str):
        return ULID.sub(lambda found: row_names.get(found[0], "*"), TIME_OR_IDENTITY.sub("*", value))
    return value


def places(place, value):
    """Yields the place of each key in a value."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield f"{place}.{key}"
            yield from places(f"{place}.{key}", item)
    elif isinstance(value, list):
        for item in value:
            yield from places(place, item)


def without_news(release, place, value):
    """Returns the value without new keys, and without the items of lists that have a new code."""
    if isinstance(value, list):
        return [without_news(release, place, item) for item in value if not has_new_code(release, item)]
    if isinstance(value, dict):
        return {key: without_news(release, f"{place}.{key}", item) for key, item in value.items() if f"{place}.{key}" in release.places}
    return value


def has_new_code(release, item):
    return isinstance(item, dict) and isinstance(item.get("code"), str) and not release.has_code(item["code"])


def differences(path, old, new):
    """Yields the path of each value that differs, with both values as text."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in sorted(old.keys() | new.keys()):
            # The release omits an empty `problems`, and all the problems of the other program can be new.
            if key in old or new[key] != []:
                yield from differences(f"{path}.{key}", old.get(key, ABSENT), new.get(key, ABSENT))
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, (before, after) in enumerate(zip(old, new, strict=True)):
            yield from differences(f"{path}.{index}", before, after)
    elif isinstance(old, list) and isinstance(new, list):
        old_items = Counter(map(json.dumps, old))
        new_items = Counter(map(json.dumps, new))
        lost = ", ".join((old_items - new_items).elements())
        gained = ", ".join((new_items - old_items).elements())
        yield path, f"lost [{lost}] and gained [{gained}]"
    elif type(old) is not type(new) or old != new:
        yield path, f"{json.dumps(old)} became {json.dumps(new)}"


def upgrade_steps(changelog: str) -> str:
    """Returns the upgrade steps of the newest section, on one line."""
    newest = re.split(r"^## ", changelog, flags=re.MULTILINE)[1]
    parts = re.split(r"^### ", newest, flags=re.MULTILINE)
    return " ".join(word for part in parts if part.startswith("Upgrade steps\n") for word in part.split())


def judge(found: dict[str, str], breaks: list[dict[str, Any]], steps: str) -> Iterator[str]:
    """Yields the differences without an entry, and the entries that are incomplete or stale."""
    permitted = set()
    for number, entry in enumerate(breaks, 1):
        if entry.keys() - {"lines", "differences"} != {"step"} or len(entry) == 1 or not all(entry.values()):
            yield f"break {number} needs `step`, and `lines` or `differences`"
            continue
        if entry["step"] not in steps:
            yield f"break {number}: the upgrade steps in CHANGELOG.md lack these words: {entry['step']}"
        for path, difference in entry.get("differences", {}).items():
            if found.get(path) == difference:
                permitted.add(path)
            else:
                yield f"break {number} is stale: this did not happen: {path}: {difference}"

    for path, difference in found.items():
        if path not in permitted:
            yield f"{path}: {difference}"


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
