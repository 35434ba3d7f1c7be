#!/bin/sh
# The lease file from which LuCI takes the names of devices. The cluster writes it only on an OpenWrt without a DHCP server.
# The receiver and the setup read these functions.

# Whether a program has the port of a DHCP server, 67.
is_dhcp_port_open() {
    while read -r _ socket _; do case $socket in *:0043) return 0 ;; esac; done </proc/net/udp
    return 1
}

# As the `luci` plugin of rpcd, which reads the usual file if that of the settings is missing.
luci_lease_file() {
    set -- "$(uci -q get 'dhcp.@dnsmasq[0].leasefile')"
    if [ -f "$1" ]; then echo "$1"; else echo /tmp/dhcp.leases; fi
}

# is_from_cluster FILE: a DHCP server drops this first line when it writes the file.
is_from_cluster() { [ -f "$1" ] && read -r first_line <"$1" && [ "$first_line" = '# router-hosts' ]; }

# A running server may have opened the file, and would then write its leases into a deleted one.
remove_devices() {
    set -- "$(luci_lease_file)"
    ! is_from_cluster "$1" || is_dhcp_port_open || rm -f "$1"
}
