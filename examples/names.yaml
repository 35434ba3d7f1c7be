# A file for `router-hosts apply`, with every key of a name. See docs/reference/apply-file.md.
owner: office
hosts:
  nas.lan: 10.0.0.7
  dual.lan: [10.0.0.8, "fd00::8"]
  printer.lan:
    ip: 10.0.0.20
    mac: "00:00:5e:00:53:01"
    aliases: [print.lan]
    tags: [floor-2]
    comment: Beside the café
    ttl: 5m
  cache.lan:
    - {ip: [10.1.0.5, 10.1.0.6], site: paris}
    - {ip: 10.2.0.5, site: rome, disabled: true}
records:
  "*.apps.lan": {A: 10.0.0.9}
  files.lan: {CNAME: nas.lan}
  nas.lan:
    TXT:
      - rack 2
      - {data: rack 3, ttl: 300, tags: [planned], comment: After the move, disabled: true}
failover:
  www.lan: {to: [10.0.0.21, 10.0.0.22], check: "http:80/health"}
  db.lan:
    to:
      - [10.0.0.31, "fd00::31"]
      - {ip: 10.0.0.32, comment: Standby}
    check: "https:8008/ready"
    interval: 2s
    timeout: 500ms
    down-after: 5s
    status: 200-299
    contains: ready
    host: db.example.com
    stay: true
    aliases: [sql.lan]
  pg.lan: {to: [10.0.0.31, 10.0.0.32], check: "http:8008/primary", elected: true}
  app.lan:
    - {site: paris, to: [10.1.0.41, 10.2.0.41], check: "tcp:443", autonomous: true}
    - {site: rome, to: [10.2.0.41, 10.1.0.41], check: "tcp:443", autonomous: true}
