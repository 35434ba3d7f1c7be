router.home.lan 192.168.1.1
nas.home.lan 192.168.1.10 fd00:1::10
photos.home.lan 192.168.1.10 fd00:1::10
tv.home.lan 192.168.1.40
attic.home.lan
old.home.lan 192.168.1.10
www.example.com
192.168.1.40 tv.home.lan
