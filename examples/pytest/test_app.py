"""Tests the client of app.py against faults of DNS."""

import socketserver
import threading
from collections.abc import Iterator

import pytest

from app import Client, UnavailableError
from conftest import Cluster

NAME = "db.lan"
OLD, NEW = "127.0.0.2", "127.0.0.3"


class Service(socketserver.TCPServer):
    """Greets each connection with its own address."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            self.request.sendall(self.request.getsockname()[0].encode())

    def __init__(self, address: str, port: int) -> None:
        super().__init__((address, port), self.Handler)
        self.port: int = self.socket.getsockname()[1]
        threading.Thread(target=self.serve_forever, args=(0.01,)).start()

    def stop(self) -> None:
        self.shutdown()
        self.server_close()


@pytest.fixture
def old() -> Iterator[Service]:
    """The service at its first address. A second one runs at the other address, on the same port."""
    first = Service(OLD, 0)
    second = Service(NEW, first.port)
    yield first
    first.stop()
    second.stop()


@pytest.fixture
def client(cluster: Cluster, old: Service) -> Client:
    cluster.add(NAME, OLD)
    return Client(NAME, old.port, cluster.dns_address)


def test_a_dead_node_stops_neither_answers_nor_changes(cluster: Cluster, client: Client, old: Service) -> None:
    cluster.kill("leader")
    assert client.greeting() == OLD
    cluster.move(NAME, NEW)
    old.stop()
    assert client.greeting() == NEW


def test_a_node_that_is_cut_off_still_answers(cluster: Cluster, client: Client) -> None:
    cluster.run("chaos", "partition", "n1")
    assert client.greeting() == OLD


def test_the_client_follows_a_moved_name(cluster: Cluster, client: Client, old: Service) -> None:
    assert client.greeting() == OLD
    cluster.move(NAME, NEW)
    assert client.greeting() == OLD
    old.stop()
    assert client.greeting() == NEW


def test_nxdomain_is_reported_and_not_remembered(cluster: Cluster, client: Client) -> None:
    cluster.break_dns(NAME, "nxdomain")
    with pytest.raises(UnavailableError, match="does not exist"):
        client.greeting()
    cluster.heal()
    assert client.greeting() == OLD


def test_a_stale_answer_is_not_remembered(cluster: Cluster, client: Client, old: Service) -> None:
    cluster.break_dns(NAME, "stale")
    cluster.move(NAME, NEW)
    old.stop()
    with pytest.raises(UnavailableError, match=f"does not answer at {OLD}"):
        client.greeting()
    cluster.heal()
    assert client.greeting() == NEW


def test_a_known_address_outlasts_a_failure_of_dns(cluster: Cluster, client: Client, old: Service) -> None:
    assert client.greeting() == OLD
    cluster.break_dns(NAME, "servfail")
    assert client.greeting() == OLD
    old.stop()
    with pytest.raises(UnavailableError, match="cannot resolve"):
        client.greeting()


def test_the_client_asks_again_only_after_a_failure(cluster: Cluster, client: Client) -> None:
    cluster.break_dns(NAME, "nxdomain")
    with pytest.raises(UnavailableError, match="does not exist"):
        client.greeting()
    cluster.heal()
    assert [client.greeting(), client.greeting()] == [OLD, OLD]
    cluster.assert_queried(NAME, at_least=2, at_most=2)
    assert [query["result"] for query in cluster.queries(NAME)] == ["nxdomain", "noerror"]
