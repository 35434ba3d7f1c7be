# shellcheck shell=sh
# Replaces the hook that version 0.1 wrote on OpenWrt. Its `killall` also ends a running /etc/init.d/dnsmasq, which can leave
# the router without DNS and DHCP. The .ipk package contains these lines, and install.sh reads them.

# replace_old_hook CONFIGURATION: changes only a command that is exactly the old one, and warns of similar ones.
replace_old_hook() (
    [ -f "$1" ] || exit 0
    file=$(readlink -f "$1")
    old="^\([[:space:]]*command[[:space:]]*=[[:space:]]*\)[\"']killall -HUP dnsmasq[\"']"
    command="ubus call service signal '{\"name\":\"dnsmasq\"}'"
    if grep -q "$old" "$file"; then
        # Each quotation mark needs a backslash for TOML, and that another one for sed.
        quoted=$(echo "$command" | sed 's/"/\\\\"/g')
        # A full disk or a power cut must leave the old file. The copy has its owner and mode.
        if cp -p "$file" "$file.new" && sed "s/$old/\1\"$quoted\"/" "$file" | dd of="$file.new" conv=fsync 2>/dev/null &&
            mv "$file.new" "$file"; then
            echo "The hook in $1 now reloads dnsmasq with: $command"
        else
            rm -f "$file.new"
        fi
    fi
    if grep -q '^[^#]*killall.*dnsmasq' "$file"; then
        echo "warning: a hook in $1 signals dnsmasq with killall, which can stop DNS and DHCP; replace that with: $command" >&2
    fi
)
