# shellcheck shell=sh
# What a removal does for the resolver, and the next installation reverses. The packages contain these lines, and
# install.sh reads them. Neither function fails: a broken node must not keep its package from being removed or installed.

# withdraw_names PROGRAM: after the node has stopped.
withdraw_names() {
    [ -e /etc/router-hosts/node.toml ] || return 0
    "$1" dns withdraw --format table ||
        echo "warning: the resolver may lack names in its own settings, and a purge deletes those of router-hosts: install" \
            "the package again, correct the error above, and repeat the removal" >&2
    [ ! -e /etc/router-hosts/vip.toml ] ||
        echo "This machine no longer takes the virtual IPs. If no other one does, give the devices another DNS server."
}

# restore_settings PROGRAM: before the node starts. An upgrade finds nothing to restore, and renews units and drop-ins.
restore_settings() {
    if [ -d /run/systemd/system ] && { [ -e /etc/systemd/system/router-hosts.service.d/hosts-file.conf ] ||
        [ -e /etc/systemd/system/router-hosts-edits.service ]; }; then
        "$1" dns prepare --install --format table >/dev/null ||
            echo "warning: names may be wrong after a boot: correct the error above, and run \`router-hosts dns prepare --install\`" >&2
    fi
    grep -qs '^# Withdrawn from ' /etc/router-hosts/node.toml || [ -e /etc/router-hosts/kept-entries.json ] || return 0
    "$1" dns withdraw --undo --format table ||
        echo "warning: the resolver may lack its settings, or keep old names: correct the error above, and run \`router-hosts dns withdraw --undo\`" >&2
}
