router.home.lan 192.168.1.1
nas.home.lan 192.168.1.10 fd00:1::10
photos.home.lan 192.168.1.10 fd00:1::10
printer.home.lan 192.168.1.20
camera.home.lan 192.168.1.60
attic.home.lan
office.example
ads.example.net
192.168.1.10 nas.home.lan
