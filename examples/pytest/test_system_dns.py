"""Tests an unchanged program, which asks its C library. MY_PROGRAM is its shell command.

The program must exit with 0 within a minute. For a server, set MY_PROGRAM_KEEPS_RUNNING=1.
"""

import contextlib
import os
import re
import subprocess

import pytest

from conftest import IS_SYSTEM_DNS, Cluster

COMMAND = os.environ.get("MY_PROGRAM", "until getent hosts db.lan; do echo cannot resolve db.lan; sleep 0.2; done")
KEEPS_RUNNING = os.environ.get("MY_PROGRAM_KEEPS_RUNNING") == "1"
# A line that only a success prints. The address alone would also match `ECONNREFUSED 127.0.0.9`.
RECOVERY = re.compile(r"^127\.0\.0\.9( +db\.lan)?$")


@pytest.mark.skipif(not IS_SYSTEM_DNS, reason="needs `router-hosts dev --chaos --system-dns --run pytest`")
def test_the_program_recovers_from_a_failed_lookup(cluster: Cluster) -> None:
    cluster.add("db.lan", "127.0.0.9")
    cluster.break_dns("db.lan", "servfail")
    command = ["timeout", "60", "sh", "-c", COMMAND]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as program:
        try:
            assert program.stdout is not None
            assert any("cannot resolve db.lan" in line for line in program.stdout), "the program has shown no error"
            cluster.heal()
            assert any(RECOVERY.search(line) for line in program.stdout), "the program has not recovered"

            if KEEPS_RUNNING:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    program.communicate(timeout=5)
                assert program.poll() is None, "the program has ended, but should keep running"
            else:
                program.communicate()
                assert program.returncode == 0, f"the program has ended with status {program.returncode}"
        finally:
            program.terminate()
    cluster.assert_queried("db.lan", type="A", answered=True)
