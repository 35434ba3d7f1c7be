http:
  pprof:
    port: 6060
    enabled: false
  address: 0.0.0.0:80
  session_ttl: 720h
users:
  - name: admin
    password: $2a$10$abcdefghijklmnopqrstuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuu
language: ""
dns:
  bind_hosts:
    - 0.0.0.0
  port: 53
  upstream_dns:
    - https://dns10.quad9.net/dns-query
    - '[/office.example/]10.20.0.1'
  local_ptr_upstreams: []
filters:
  - enabled: true
    url: https://adguardteam.github.io/HostlistsRegistry/assets/filter_1.txt
    name: AdGuard DNS filter
    id: 1
user_rules:
  - '||ads.example.net^'
  - 192.168.1.40 tv.home.lan
  - '||old.home.lan^$dnsrewrite=192.168.1.10'
  - ""
dhcp:
  enabled: false
  local_domain_name: lan
filtering:
  blocking_ipv4: ""
  rewrites:
    - domain: router.home.lan
      answer: 192.168.1.1
      enabled: true
    - domain: nas.home.lan
      answer: 192.168.1.10
      enabled: true
    - domain: nas.home.lan
      answer: fd00:1::10
      enabled: true
    - domain: photos.home.lan
      answer: nas.home.lan
      enabled: true
    - domain: '*.apps.home.lan'
      answer: 192.168.1.10
      enabled: true
    - domain: attic.home.lan
      answer: 192.168.1.50
      enabled: false
    - domain: www.example.com
      answer: A
      enabled: true
  safe_search:
    enabled: false
  rewrites_enabled: true
  filtering_enabled: true
clients:
  persistent: []
schema_version: 32
