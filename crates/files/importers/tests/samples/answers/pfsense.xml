nas.home.lan 192.168.1.10 fd00:1::10
photos.home.lan 192.168.1.10 fd00:1::10
files.lan 192.168.1.10 fd00:1::10
home.lan 192.168.1.1
firewall.home.lan 192.168.1.1
camera.home.lan 192.168.1.30
office.example
192.168.1.10 nas.home.lan
fd00:1::10 nas.home.lan
