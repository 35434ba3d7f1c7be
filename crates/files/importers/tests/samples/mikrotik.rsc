# 2026-03-14 19:02:11 by RouterOS 7.16.2
# software id = ABCD-EFGH
#
# model = RB5009UG+S+
/ip address
add address=192.168.1.1/24 comment=defconf interface=bridge network=192.168.1.0
/ip dns
set allow-remote-requests=yes servers=9.9.9.9
/ip dns static
add address=192.168.1.1 comment=defconf name=router.home.lan type=A
add address=192.168.1.10 comment="Files, photos and \"the archive\" in the base\
    ment" name=nas.home.lan ttl=1h type=A
add address=fd00:1::10 name=nas.home.lan type=AAAA
add cname=nas.home.lan name=photos.home.lan type=CNAME
add address=192.168.1.20 name=printer.home.lan
add address=192.168.1.50 disabled=yes name=attic.home.lan type=A
add address=192.168.1.60 match-subdomain=yes name=camera.home.lan type=A
add address=192.168.1.10 regexp=".*\\.apps\\.home\\.lan\$" type=A
add forward-to=10.20.0.1 match-subdomain=yes name=office.example type=FWD
add name=ads.example.net type=NXDOMAIN
add mx-exchange=nas.home.lan mx-preference=10 name=home.lan type=MX
add name=home.lan text="v=spf1 -all" type=TXT
/ip firewall filter
add action=accept chain=input comment="name=firewall.home.lan" protocol=icmp
