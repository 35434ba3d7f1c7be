nas.home.lan 192.168.1.10
photos.home.lan 192.168.1.10
wiki.home.lan 192.168.1.10
apps.home.lan 192.168.1.10
camera.devices.lan 192.168.1.30
attic.home.lan
old.home.lan
192.168.1.10 nas.home.lan
