"""Tests an unchanged program, which asks its C library. MY_PROGRAM is its shell command."""

import os
import subprocess

import pytest

from conftest import IS_SYSTEM_DNS, Cluster

COMMAND = os.environ.get("MY_PROGRAM", "getent hosts db.lan || getent hosts db.lan")


@pytest.mark.skipif(not IS_SYSTEM_DNS, reason="needs `router-hosts dev --chaos --system-dns --run pytest`")
def test_the_program_asks_again_after_a_failed_lookup(cluster: Cluster) -> None:
    cluster.add("db.lan", "127.0.0.9")
    # glibc and musl both send a refused query twice, so exactly one lookup fails.
    cluster.break_dns("db.lan", "refused", times=2)
    subprocess.run(["sh", "-c", COMMAND], check=True, timeout=60)
    cluster.assert_queried("db.lan", type="A", fault="refused")
    cluster.assert_queried("db.lan", type="A", answered=True)
