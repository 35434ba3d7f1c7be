"""The application under test: a client that finds its service by name, and keeps the address while that works."""

import socket

import dns.exception
import dns.resolver


class UnavailableError(Exception):
    """The service cannot be reached."""


class Client:
    """Reads the greeting of a TCP service."""

    def __init__(self, name: str, port: int, dns_server: tuple[str, int]) -> None:
        self._name = name
        self._port = port
        self._address: str | None = None
        self._resolver = dns.resolver.Resolver(configure=False)
        self._resolver.port = dns_server[1]
        self._resolver.nameservers = [dns_server[0]]
        self._resolver.lifetime = 2

    def greeting(self) -> str:
        """Connects to the known address. If that fails, resolves the name again."""
        if self._address is not None:
            try:
                return self._read(self._address)
            except OSError:
                self._address = None
        address = self._resolve()
        try:
            greeting = self._read(address)
        except OSError as error:
            raise UnavailableError(f"{self._name} does not answer at {address}") from error
        self._address = address
        return greeting

    def _resolve(self) -> str:
        try:
            return str(self._resolver.resolve(self._name, "A")[0])
        except dns.resolver.NXDOMAIN as error:
            raise UnavailableError(f"{self._name} does not exist") from error
        except dns.exception.DNSException as error:
            raise UnavailableError(f"cannot resolve {self._name}") from error

    def _read(self, address: str) -> str:
        with socket.create_connection((address, self._port), timeout=2) as connection:
            return connection.recv(100).decode()
