#!/bin/sh
# Imports the hosts and records of table.txt. `*.later.example.com` is added after the last `dns connect`.
cat >/run/data.hosts <<'HOSTS'
10.0.0.5 nas.lan
10.0.0.17 storage.lan
10.0.0.7 music.example.com
10.0.0.7 example.com
10.0.0.8 pi.internal
10.0.0.10 test.apps.lan
10.0.0.11 git.corp.example.net
10.0.0.12 git.home.example.com
10.0.0.20 tv
10.0.0.21 printer
HOSTS
cat >/run/data.zone <<'RECORDS'
*.home.example.com. IN A 10.0.0.9
*.apps.lan. IN A 10.0.0.9
*.web.lan. IN CNAME nas.lan.
backup.lan. IN CNAME nas.lan.
cloud.example.com. IN CNAME nas.lan.
files. IN CNAME nas.lan.
work.lan. IN CNAME laptop.lan.
media.lan. IN CNAME tv.lan.
*.films.lan. IN CNAME tv.lan.
docs.lan. IN CNAME www.example.net.
gone.lan. IN CNAME none.lan.
_acme-challenge.cert.apps.lan. IN TXT x
storage.lan. IN TXT rack
example.org. IN TXT spf
internal. IN TXT top
_smb._tcp.lan. IN SRV 0 0 445 nas.lan.
mail.lan. IN MX 10 nas.lan.
99.0.0.10.in-addr.arpa. IN PTR nas.lan.
_ipp._tcp.lan. IN PTR p._ipp._tcp.lan.
RECORDS
router-hosts host import /run/data.hosts --wait=published
router-hosts record import /run/data.zone
