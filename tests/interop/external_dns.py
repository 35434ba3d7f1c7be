"""A stand-in for the rfc2136 provider of external-dns 0.22, including its faults.

- Transfers and updates each have their own position in the list of servers.
- A message loses its signature when it is sent. So a second attempt at a transfer is unsigned, and an update has two
  signatures after a failed connection.
- A failed connection fails the round, even if the next server transfers the zone. Other errors give an empty zone.
- The `random` strategy never chooses the first entry.
- A name belongs to the first zone that ends its text, even within a label.

It manages only A records, with TTL 0 and an owner record for each name.
"""

import random
import socket
import time
from collections import defaultdict

import dns.exception
import dns.message
import dns.query
import dns.rcode
import dns.tsig
import dns.update

OWNER = '"heritage=external-dns,external-dns/owner=default"'
BATCH = 50
TIMEOUT_SECONDS = 2
ERRORS = (OSError, EOFError, dns.exception.DNSException)


class Rotation:
    """The choice of a server for one kind of message."""

    def __init__(self, hosts, strategy, chance):
        self.hosts = hosts
        self.strategy = strategy
        self.chance = chance
        self.position = 0
        self.has_failed = False

    def next(self):
        if self.strategy == ["random"] and len(self.hosts) > 1:
            return self.chance.choice([host for host in self.hosts if host != self.hosts[0]])
        if self.strategy == ["round-robin"]:
            self.position += 1
            return self.hosts[(self.position - 1) % len(self.hosts)]
        if self.has_failed:
            self.position += 1
        self.has_failed = False
        return self.hosts[self.position % len(self.hosts)]


class ExternalDns:
    """One process, which was started with the flags in `text`."""

    def __init__(self, text):
        self.flags = defaultdict(list)
        for word in text.split():
            flag, _, value = word.removeprefix("--").partition("=")
            self.flags[flag].append(value)
        assert self.flags["policy"] == ["sync"] and self.flags["rfc2136-tsig-axfr"]
        self.key = dns.tsig.Key(*(self.flags[f"rfc2136-tsig-{part}"][0] for part in ["keyname", "secret", "secret-alg"]))
        self.zones = sorted(self.flags["rfc2136-zone"], key=lambda zone: -zone.count("."))
        self.hosts = self.flags["rfc2136-host"]
        strategy = self.flags["rfc2136-load-balancing-strategy"]
        chance = random.Random(0)
        self.transfers = Rotation(self.hosts, strategy, chance)
        self.updates = Rotation(self.hosts, strategy, chance)

    def run_round(self, addresses):
        """Tries to give each name its address, and to delete its other names. Returns whether it has noticed no failure."""
        records = self.read_zones()
        if records is None:
            return False
        wanted = {name: address for name, address in addresses.items() if self.manages(name)}
        present = [name for name, kind in records if kind == "A" and self.manages(name)]
        owned = [name for name in present if OWNER in records.get((self.owner_name(name), "TXT"), [])]

        created = [name for name in wanted if name not in present]
        changed = [name for name in owned if name in wanted and records[name, "A"] != [wanted[name]]]
        deleted = [name for name in owned if name not in wanted]
        results = []
        for names in [created, changed, deleted]:
            changes = [(name, "A", wanted.get(name)) for name in names]
            changes += [(self.owner_name(name), "TXT", OWNER if name in wanted else None) for name in names]
            for start in range(0, len(changes), BATCH):
                results += [self.send(update) for update in self.messages(changes[start : start + BATCH], records)]
        return all(results)

    def manages(self, name):
        def is_in(flag):
            return any(f".{name}".endswith(f".{domain}") for domain in self.flags[flag])

        return (is_in("domain-filter") or not self.flags["domain-filter"]) and not is_in("exclude-domains")

    def owner_name(self, name):
        return "a-" + name.replace("*", self.flags["txt-wildcard-replacement"][0])

    def messages(self, changes, records):
        """One update for each zone, without prerequisites."""
        updates = {}
        for name, kind, new in changes:
            zone = next((zone for zone in self.zones if name.endswith(zone)), ".")
            update = updates.setdefault(zone, dns.update.Update(zone))
            for old in records.get((name, kind), []):
                update.delete(f"{name}.", kind, old)
            if new:
                update.add(f"{name}.", 0, kind, new)
        return updates.values()

    def read_zones(self):
        """The values by name and type; None after a failed connection."""
        records = {}
        for zone in self.zones:
            key = self.key
            has_failed = False
            for _ in self.hosts:
                connection = self.connect(self.transfers.next())
                if connection is None:
                    has_failed = self.transfers.has_failed = True
                    continue
                with connection:
                    transfer(connection, zone, key, records)
                key = None
                if records:
                    break
            if has_failed:
                self.transfers.has_failed = True
                return None
        return records

    def send(self, update):
        """Returns whether a server has accepted the update."""
        unsigned_length = len(update.to_wire())
        update.use_tsig(self.key)
        signatures = 1
        for _ in self.hosts:
            connection = self.connect(self.updates.next())
            if connection is None:
                signatures += 1
            else:
                wire = update.to_wire()
                header = wire[:10] + signatures.to_bytes(2, "big")
                with connection:
                    if self.is_accepted(connection, header + wire[12:] + wire[unsigned_length:] * (signatures - 1), update.mac):
                        return True
            self.updates.has_failed = True
        return False

    def is_accepted(self, connection, wire, mac):
        end = time.time() + TIMEOUT_SECONDS
        try:
            dns.query.send_tcp(connection, wire, end)
            reply, _ = dns.query.receive_tcp(connection, end, keyring=self.key, request_mac=mac)
        except ERRORS:
            return False
        return reply.rcode() == dns.rcode.NOERROR

    def connect(self, host):
        try:
            return socket.create_connection((host, int(self.flags["rfc2136-port"][0])), TIMEOUT_SECONDS)
        except OSError:
            return None


def transfer(connection, zone, key, records):
    """Adds the records that arrive before the end of the zone, or before an error."""
    query = dns.message.make_query(zone, "AXFR")
    if key:
        query.use_tsig(key)
    context = None
    try:
        connection.sendall(query.to_wire(prepend_length=True))
        with connection.makefile("rb") as stream:
            while len(records.get((zone, "SOA"), [])) < 2:
                wire = stream.read(int.from_bytes(stream.read(2), "big"))
                reply = dns.message.from_wire(wire, key, query.mac, tsig_ctx=context, multi=True, one_rr_per_rrset=True)
                if reply.rcode() != dns.rcode.NOERROR:
                    return
                context = reply.tsig_ctx
                for record in reply.answer:
                    name = record.name.to_text(omit_final_dot=True)
                    records.setdefault((name, record.rdtype.name), []).append(str(record[0]))
    except ERRORS as error:
        print(f"external-dns ignores a failed transfer of {zone}: {error}")
