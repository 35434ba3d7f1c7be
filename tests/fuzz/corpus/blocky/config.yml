blocking: { denylists: { ads: &lists [ads.txt], kids: *lists } }
customDNS:
  rewrite: { home: lan }
  mapping:
    nas.lan: 10.0.0.5, fd00::5
  zone: |
    $ORIGIN lan.
    files 3600 CNAME nas
    @ 3600 NS nas
conditional: { mapping: { fritz.box: 10.0.0.1 } }
