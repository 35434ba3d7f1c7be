"""The fixture `cluster`: three router-hosts nodes that answer DNS queries, with faults on request.

Copy this file into your tests. It needs `router-hosts` in PATH, or its path in ROUTER_HOSTS_PROGRAM.
Under `router-hosts dev --chaos --system-dns --run pytest`, the fixture is that cluster, which `getaddrinfo` asks.

A test fails if no query meets one of its DNS faults, or if the C library absorbs the fault.
"""

import json
import os
import subprocess
import time
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

PROGRAM = os.environ.get("ROUTER_HOSTS_PROGRAM", "router-hosts")
# Further options of `router-hosts dev`. With --chaos, tests can also break links, disks and hooks.
DEV_OPTIONS = ["--chaos"]

# Whether a `dev` around pytest is the resolver of the system. A C library asks only port 53.
IS_SYSTEM_DNS = "ROUTER_HOSTS_DEV" in os.environ and os.environ.get("ROUTER_HOSTS_DNS", "").endswith(":53")


def _flags(options: dict[str, object]) -> list[str]:
    given = [(name, value) for name, value in options.items() if value is not False]
    return [f"--{name.replace('_', '-')}" + ("" if value is True else f"={value}") for name, value in given]


class Cluster:
    """A `router-hosts dev`, in the background or around pytest. A change returns when every running node answers it."""

    def __init__(self, directory: Path, *options: str) -> None:
        # A test that expects no query during its fault sets this to False.
        self.require_faults = True
        # A sentence for each DNS fault of this test that has tested nothing.
        self.untested: list[str] = []
        # Variables of the user could select a real cluster.
        self._env = {name: value for name, value in os.environ.items() if not name.startswith("ROUTER_HOSTS_")}
        if IS_SYSTEM_DNS:
            ready = json.loads(Path(os.environ["ROUTER_HOSTS_DEV"], "ready.json").read_text())
        else:
            # The cluster ends with this process, also if a cancelled job kills the process.
            start = ["dev", "--dns", "127.0.0.1:0", "--detach", "--exit-with", str(os.getpid())]
            ready = self.run(*start, "--dir", str(directory), *options)
        self._env |= {"ROUTER_HOSTS_DEV": ready["dir"], "ROUTER_HOSTS_CONFIG": ready["config"]}
        ip, port = ready["dns"].rsplit(":", 1)
        self.dns_address: tuple[str, int] = (ip, int(port))
        self.forget_queries()

    def run(self, *words: str) -> Any:
        """Runs a command of router-hosts on this cluster, and returns its JSON. Its warnings become Python's."""
        command = [PROGRAM, "--format", "json", *words]
        ended = subprocess.run(
            command, env=self._env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=90, check=False
        )
        if ended.returncode != 0:
            error = AssertionError if words[:2] == ("assert", "queried") and ended.returncode == 1 else RuntimeError
            raise error(f"router-hosts {' '.join(words)}: {ended.stderr}")
        for line in ended.stderr.splitlines():
            if warning := line.partition("warning: ")[2]:
                warnings.warn(warning, stacklevel=2)
        report = json.loads(ended.stdout or "null")
        if isinstance(report, dict):
            self.untested += report.get("untested", [])
        return report

    def add(self, name: str, address: str) -> None:
        """Adds a host."""
        self.run("host", "add", name, address, "--wait")

    def move(self, name: str, address: str) -> None:
        """Gives a host another address."""
        self.run("host", "update", name, "--ip", address, "--wait")

    def kill(self, node: str) -> None:
        """Kills a node: `n1`, `leader`, `follower` or `all`."""
        self.run("chaos", "kill", node)

    def break_dns(self, name: str, fault: str, *values: str, **limits: object) -> None:
        """Breaks the answers for a name.

        Faults: `nxdomain`, `servfail`, `refused`, `timeout`, `truncate`, `stale`, `delay` or `answer`.
        Limits: `times=3`, `probability="30%"` with `seed=7`, and `type="AAAA"`.
        """
        self.run("chaos", "dns", name, f"--{fault}", *values, *_flags(limits))

    def queries(self, name: str = "*", **options: object) -> list[dict[str, Any]]:
        """The queries of this test, each with `time`, `name`, `type`, `transport`, `result` and `fault`."""
        listed = self.run("chaos", "dns", "--queries", name, *_flags({"since": self._since} | options))
        if not listed["complete"]:
            raise RuntimeError("this test has sent more queries than `router-hosts dev` keeps")
        return list(listed["queries"])

    def assert_queried(self, name: str, **options: object) -> None:
        """Checks the number of queries of this test.

        Options: `at_least=2`, `at_most=5`, `type="A"`, `answered=True`, `fault="servfail"`, `within="5s"`.
        """
        self.run("assert", "queried", name, *_flags({"since": self._since} | options))

    def forget_queries(self) -> None:
        """Hides the queries until now from `queries` and `assert_queried`."""
        # The times of queries are whole milliseconds.
        time.sleep(0.001)
        seconds, nanoseconds = divmod(time.time_ns(), 10**9)
        self._since = time.strftime(f"%Y-%m-%dT%H:%M:%S.{nanoseconds:09}Z", time.gmtime(seconds))

    def heal(self) -> None:
        """Ends all faults, and waits until all nodes have all changes."""
        try:
            self.run("chaos", "heal")
        finally:
            self.run("assert", "converged", "--within", "30s")

    def wait_for_hooks(self) -> None:
        """Waits until the status no longer has a healed `hook-fail`, which takes the next run of the hook."""
        deadline = time.monotonic() + 60
        while "`chaos` failed" in json.dumps(self.run("status")):
            if time.monotonic() > deadline:
                raise RuntimeError("the hook `chaos` still fails: see `router-hosts status`")
            time.sleep(0.1)


CLUSTER_OF_TEST = pytest.StashKey[Cluster]()


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Checks the faults of a test that has passed. In the fixture's teardown, pytest would still count it as passed."""
    used = item.stash.get(CLUSTER_OF_TEST, None)
    if used is not None and used.require_faults:
        used.heal()
        if used.untested:
            pytest.fail("\n".join(used.untested), pytrace=False)


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """One cluster for all tests. The logs of its nodes stay in pytest's temporary directory."""
    started = Cluster(tmp_path_factory.mktemp("router-hosts"), *DEV_OPTIONS)
    yield started
    if not IS_SYSTEM_DNS:
        started.run("dev", "stop")


@pytest.fixture
def cluster(shared_cluster: Cluster, request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """The cluster, without the faults, names and queries of earlier tests."""
    empty = shared_cluster.run("snapshot", "create")
    shared_cluster.forget_queries()
    shared_cluster.require_faults = True
    shared_cluster.untested.clear()
    request.node.stash[CLUSTER_OF_TEST] = shared_cluster
    yield shared_cluster
    try:
        shared_cluster.heal()
    finally:  # With `-W error`, a warning is an exception.
        shared_cluster.run("snapshot", "rollback", empty["snapshot_id"], "--wait")
        shared_cluster.wait_for_hooks()
