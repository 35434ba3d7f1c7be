customDNS:
  mapping:
    nas.lan: 10.0.0.5
    old.lan: 10.0.0.6
  zone: |
    $ORIGIN lan.
    NAS 60 A 10.0.0.7
    old 60 TXT "gone"
