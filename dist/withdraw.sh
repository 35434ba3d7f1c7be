# shellcheck shell=sh
# What a removal does for the resolver, and the next installation reverses. The packages contain these lines, and
# install.sh reads them. No function fails: a broken node must not keep its package from being removed or installed.

# withdraw_names PROGRAM: after the node has stopped.
withdraw_names() {
    [ -e /etc/router-hosts/node.toml ] || return 0
    "$1" dns withdraw --format table ||
        echo "warning: the resolver may lack names in its own settings, and a purge deletes those of router-hosts: install" \
            "the package again, correct the error above, and repeat the removal" >&2
    [ ! -e /etc/router-hosts/vip.toml ] ||
        echo "This machine no longer takes the virtual IPs. If no other one does, give the devices another DNS server."
}

# install_services PROGRAM: under systemd, for a node that is a service. It may stop the node. OpenWrt does this at each start.
install_services() {
    [ -e /etc/router-hosts/node.toml ] || return 0
    "$1" config install-service --no-start --format table >/dev/null ||
        echo "warning: the node may fail, or run as root: correct the error above, and run \`router-hosts config install-service\`" >&2
    ! systemctl --quiet is-enabled router-hosts.service || systemctl --quiet enable router-hosts-root.service ||
        echo "warning: the router-hosts-root service is not enabled" >&2
}

# restore_settings PROGRAM: before the node starts. An upgrade finds nothing to restore.
restore_settings() {
    grep -qs '^# Withdrawn from ' /etc/router-hosts/node.toml || [ -e /etc/router-hosts/kept-entries.json ] || return 0
    "$1" dns withdraw --undo --format table ||
        echo "warning: the resolver may lack its settings, or keep old names: correct the error above, and run \`router-hosts dns withdraw --undo\`" >&2
}
