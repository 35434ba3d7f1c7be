# Plays the readers of /etc/config/dhcp. With `-v output=`, it prints the `options` of dnsmasq, its `hosts` file, or the hosts
# file of `odhcpd`, which derives an IPv6 address from each static lease.
function emit(file, line) { if (file == output) print line }

function end_section() {
    if (option["dhcpv6"] == "server") has_dhcpv6 = 1
    if (kind == "dnsmasq" && option["domain"]) suffix = "." option["domain"]
    if (kind == "host" && option["dns"] == 1) emit("hosts", option["ip"] " " option["name"] suffix)
    if (kind == "domain") emit("hosts", option["ip"] " " option["name"])
    if (kind == "cname") emit("options", "cname=" option["cname"] "," option["target"])
    if (kind == "host") emit("options", "dhcp-host=" option["mac"] "," option["ip"] (option["name"] ? "," option["name"] : ""))
    if (kind == "host" && has_dhcpv6 && option["name"] && split(option["ip"], octets, "."))
        emit("odhcpd", "fd00::" octets[4] " " option["name"])
    split("", option)
}

{ sub(/(^|[ \t])#.*/, ""); gsub(/'/, "") }
$1 == "config" { end_section(); kind = $2 }
$1 == "list" && $2 == "address" { emit("options", "address=" $3) }
$1 == "option" { key = $2; $1 = $2 = ""; option[key] = substr($0, 3) }
END { end_section() }
