owner: ansible
hosts:
  nas.lan: 192.168.1.8
records:
  "*.apps.lan": {A: 192.168.1.9}
