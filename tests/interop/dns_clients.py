"""Runs clients of dynamic updates against the cluster of `router-hosts dev`; see dns-clients.sh.

Each client creates a name, repeats that without a new revision, changes it and deletes it; Traefik orders certificates
instead. It gets the settings that `dns key create --for` prints, whose first server is a follower, and its recipe from
docs/use/dynamic-dns.md.
"""

import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import dns.message
import dns.query
import dns.rcode
import dns.tsig
import dns.update
import dns.zone
from certbot_dns_rfc2136._internal.dns_rfc2136 import Authenticator
from external_dns import ExternalDns

MANUAL = (Path(__file__).parents[2] / "docs/use/dynamic-dns.md").read_text()
NODES = {"n1": "127.0.0.11", "n2": "127.0.0.12", "n3": "127.0.0.13"}
PORT = 5300
ZONES = ["lan", "lab.lan", "control.lan", "10.in-addr.arpa"]
# The address in the recipes, and the one that replaces it.
FIRST, SECOND = "10.0.0.1", "10.0.0.2"


def run(*command):
    done = subprocess.run(command, check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, f"{command}:\n{done.stdout}\n{done.stderr}"
    return done.stdout


def ask(*arguments):
    return json.loads(run("router-hosts", "--format", "json", *arguments))


def settings(program, domain="lan"):
    text = run("router-hosts", "dns", "key", "create", program, "--domain", domain, "--for", program)
    assert NODES["n1"] in text, text
    return text


def recipe(heading):
    block = MANUAL.split(f"### {heading}")[1].split("```")[1]
    return block.split("\n", 1)[1]


def wait_for(what, condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end, f"not within a minute: {what}"
        time.sleep(0.02)


def answer(server, name, kind):
    reply = dns.query.tcp(dns.message.make_query(name, kind), server, timeout=10, port=PORT)
    return sorted(str(data) for records in reply.answer for data in records)


def resolves(name, kind, *expected):
    """Waits until all nodes give this answer."""
    expected = sorted(data for data in expected if data)
    wait_for(f"{name} {kind} is {expected}", lambda: all(answer(one, name, kind) == expected for one in NODES.values()))


def revision():
    return max(node["revision"] for node in ask("cluster", "status")["nodes"])


@contextmanager
def terraform():
    Path("provider.tf").write_text(settings("terraform"))
    others = """
resource "dns_a_record_set" "apps" {
  zone = "lan."
  name = "*.apps"
  addresses = ["10.0.0.1", "10.0.0.9"]
}
resource "dns_cname_record" "www" {
  zone = "lan."
  name = "www"
  cname = "vm.lan."
}
resource "dns_txt_record_set" "text" {
  zone = "lan."
  txt = ["at 10.0.0.1"]
}
"""
    text = recipe("Terraform") + others
    Path("main.tf").write_text(text)
    run("tofu", "init", f"-plugin-dir={os.environ['TERRAFORM_PLUGINS']}")

    def apply(address):
        Path("main.tf").write_text(text.replace(FIRST, address or SECOND))
        run("tofu", "apply" if address else "destroy", "-auto-approve")
        if address:
            run("tofu", "plan", "-detailed-exitcode")
        resolves("vm.lan", "A", address)
        resolves("x.apps.lan", "A", address, address and "10.0.0.9")
        resolves("www.lan", "CNAME", address and "vm.lan.")
        resolves("lan", "TXT", address and f'"at {address}"')

    yield apply


@contextmanager
def ansible():
    Path("dns.yml").write_text(settings("ansible"))
    last = None

    def apply(address):
        nonlocal last
        text = recipe("Ansible")
        Path("play.yml").write_text(text.replace(FIRST, address) if address else text.replace("present", "absent"))
        assert f"changed={int(address != last)}" in run("ansible-playbook", "play.yml")
        last = address
        resolves("printer.lan", "A", address)

    yield apply


@contextmanager
def octodns():
    Path("octodns.yaml").write_text(settings("octodns", "lab.lan") + recipe("octoDNS"))

    def apply(address):
        records = {
            "_http._tcp": {"type": "SRV", "value": {"port": 80, "priority": 0, "target": "db.lab.lan.", "weight": 0}},
            "db": {"type": "A", "value": address},
        }
        Path("lab.lan.yaml").write_text(json.dumps(records if address else {}))
        run("octodns-sync", "--config-file", "octodns.yaml", "--doit")
        resolves("db.lab.lan", "A", address)
        resolves("_http._tcp.lab.lan", "SRV", address and "0 0 80 db.lab.lan.")

    yield apply


@contextmanager
def certbot():
    """The plugin alone, as certbot calls it for a challenge. An address stands for the token."""
    credentials = Path("rfc2136.ini")
    credentials.touch(mode=0o600)
    credentials.write_text(settings("certbot"))
    plugin = Authenticator(SimpleNamespace(dns_rfc2136_credentials=str(credentials)), "dns-rfc2136")
    plugin._setup_credentials()
    name, last = "_acme-challenge.apps.lan", None

    def apply(token):
        nonlocal last
        if token:
            plugin._perform("apps.lan", name, token)
        if last not in (None, token):
            plugin._cleanup("apps.lan", name, last)
        last = token
        resolves(name, "TXT", token and f'"{token}"')

    yield apply


@contextmanager
def running(*command, **variables):
    """Runs a server, and prints its output after a failure. Yields the file with that output."""
    log = Path(f"{Path(command[0]).name}.log")
    with log.open("w") as out:
        process = subprocess.Popen(command, env=os.environ | variables, stdout=out, stderr=out)
    try:
        yield log
    except AssertionError:
        print(log.read_text(), file=sys.stderr)
        raise
    finally:
        process.terminate()
        process.wait()


@contextmanager
def traefik():
    """Orders a certificate from pebble for each new address, which stands for a name below a wildcard."""
    lines = settings("traefik").splitlines()
    variables = dict(line.split("=", 1) for line in lines if not line.startswith("#"))
    options = [word for line in lines for word in line.split() if word.startswith("--")]
    acme = "--certificatesresolvers.lan.acme"
    options += [f"{acme}.caserver=https://127.0.0.1:14000/dir", f"{acme}.cacertificates=pebble.pem"]
    options += [f"{acme}.storage=acme.json", "--providers.file.directory=routers", "--global.checknewversion=false"]
    options += ["--entrypoints.web.address=127.0.0.1:8443"]
    run("router-hosts", "record", "add", "*.proxy.lan", "A", FIRST)
    Path("routers").mkdir()

    def apply(address):
        if address:
            name, storage = f"app{address[-1]}.proxy.lan", Path("acme.json")
            router = {"rule": f"Host(`{name}`)", "service": "noop@internal", "tls": {"certResolver": "lan"}}
            Path("routers/app.yml").write_text(json.dumps({"http": {"routers": {"app": router}}}))
            wait_for(f"a certificate for {name}", lambda: storage.exists() and name in storage.read_text())
            resolves(f"_acme-challenge.{name}", "TXT")

    with running(Path(__file__).parents[1] / "cluster/dns_updates/pebble.sh", f"{NODES['n3']}:{PORT}"):
        wait_for("pebble's port", lambda: f":{14000:04X} " in Path("/proc/net/tcp").read_text())
        with running("traefik", *options, **variables):
            yield apply


@contextmanager
def kea():
    """Kea's updater, with the requests that its DHCP server sends for a lease."""
    Path("kea.conf").write_text(settings("kea", "."))
    last = None

    def request(is_removal, address):
        lease = {
            "change-type": int(is_removal),
            "forward-change": True,
            "reverse-change": True,
            "fqdn": "phone.lan.",
            "ip-address": address,
            "dhcid": "000101" + "AB" * 32,
            "lease-expires-on": "20990101000000",
            "lease-length": 1200,
            "use-conflict-resolution": True,
        }
        text, before = json.dumps(lease).encode(), log.read_text().count("_SUCCEEDED")
        with socket.socket(type=socket.SOCK_DGRAM) as sender:
            sender.sendto(len(text).to_bytes(2, "big") + text, ("127.0.0.1", 53001))
        wait_for(f"Kea's success: {lease}", lambda: log.read_text().count("_SUCCEEDED") > before)

    def apply(address):
        nonlocal last
        if last not in (None, address):
            request(True, last)
            resolves(f"{last[-1]}.0.0.10.in-addr.arpa", "DHCID")
        if address:
            request(False, address)
            resolves(f"{address[-1]}.0.0.10.in-addr.arpa", "PTR", "phone.lan.")
        last = address
        resolves("phone.lan", "A", address)

    with running("kea-dhcp-ddns", "-c", "kea.conf", KEA_PIDFILE_DIR=os.getcwd(), KEA_LOCKFILE_DIR=os.getcwd()) as log:
        wait_for("Kea's port", lambda: f":{53001:04X} " in Path("/proc/net/udp").read_text())
        yield apply


def synchronise(server, zone, key, wanted):
    """Transfers a zone, and sends the difference between its records and the wanted ones, without prerequisites."""
    messages = dns.query.xfr(server, zone, port=PORT, keyring=key, relativize=False, timeout=10)
    records = dns.zone.from_xfr(messages, relativize=False).iterate_rdatas()
    found = {(str(name), ttl, data.rdtype.name, str(data)) for name, ttl, data in records}
    found = {record for record in found if record[2] != "SOA"}
    changes = [(False, record) for record in sorted(found - wanted)] + [(True, one) for one in sorted(wanted - found)]
    if any(kind == "NS" for _, (_, _, kind, _) in changes):
        # DNSControl does not leave a zone without an NS record for a moment.
        temporary = (zone, 3600, "NS", "dnscontrol.invalid.")
        changes = [(True, temporary), *changes, (False, temporary)]
    update = dns.update.Update(zone, keyring=key)
    for is_added, (name, ttl, kind, data) in changes:
        if is_added:
            update.add(name, ttl, kind, data)
        else:
            update.delete(name, kind, data)
    if changes:
        assert dns.query.tcp(update, server, timeout=10, port=PORT).rcode() == dns.rcode.NOERROR


@contextmanager
def external_dns():
    """Its stand-in, with several batches and a transfer of several messages. At the end, each voter dies and hangs in turn."""
    for zone in ["lab.lan", "control.lan"]:
        run("router-hosts", "dns", "key", "create", f"other.{zone}")
    client = ExternalDns(settings("external-dns"))
    names = [f"web{number}.k8s.lan" for number in range(250)] + ["*.k8s.lan", "gitlab.lan", "git.lab.lan"]

    def apply(address):
        assert client.run_round(dict.fromkeys(names, address) if address else {})
        for name in ["web249.k8s.lan", "other.k8s.lan", "gitlab.lan"]:
            resolves(name, "A", address)
        resolves("git.lab.lan", "A")

    def is_applied(address, server):
        client.run_round({"gitlab.lan": address})
        return answer(server, "gitlab.lan", "A") == [address]

    yield apply

    for node in NODES:
        survivor = NODES["n2" if node == "n1" else "n1"]
        for fault, address in [("kill", FIRST), ("pause", SECOND)]:
            run("router-hosts", "chaos", fault, node)
            wait_for(f"a change after `{fault} {node}`", partial(is_applied, address, survivor))
            run("router-hosts", "chaos", "heal")
            wait_for("the DNS ports", are_open)
    run("router-hosts", "cluster", "transfer-leader", "n2")


@contextmanager
def dnscontrol():
    """Only its messages: one update for all differences of a zone, in which it also deletes the NS record."""
    credentials = json.loads(settings("dnscontrol", "control.lan"))["router-hosts"]
    algorithm, name, secret = credentials["update-key"].split(":")
    key = dns.tsig.Key(name, secret, algorithm)
    server = credentials["master"].removesuffix(f":{PORT}")

    def apply(address):
        wanted = {("mail.control.lan.", 300, "A", address), ("control.lan.", 300, "MX", "10 mail.control.lan.")}
        synchronise(server, "control.lan.", key, wanted if address else set())
        resolves("mail.control.lan", "A", address)
        resolves("control.lan", "NS", "localhost.")

    yield apply


def open_ports():
    for node, address in NODES.items():
        with Path(os.environ["ROUTER_HOSTS_DEV"], node, "config.toml").open("a") as config:
            config.write(f'\n[dns]\nzones = {json.dumps(ZONES)}\nlisten = ["{address}:{PORT}"]\n')
        run("router-hosts", "chaos", "restart", node)
    wait_for("the DNS ports", are_open)


def are_open():
    status = ask("cluster", "status")
    return status["verdict"] == "healthy" and all(node.get("dns", {}).get("listening") for node in status["nodes"])


def main():
    open_ports()
    clients = [terraform, ansible, octodns, certbot, traefik, kea, external_dns, dnscontrol]
    clients = {client.__name__: client for client in clients}
    for name in sys.argv[1:] or clients:
        run("router-hosts", "cluster", "transfer-leader", "n2")
        os.chdir(tempfile.mkdtemp())
        with clients[name]() as apply:
            apply(FIRST)
            created = revision()
            apply(FIRST)
            assert revision() == created, f"{name} has changed something by repeating itself"
            apply(SECOND)
            apply(None)
        assert ask("cluster", "status")["nodes"][0]["role"] == "voter"
        print(f"{name}: passed through a follower", flush=True)


if __name__ == "__main__":
    main()
