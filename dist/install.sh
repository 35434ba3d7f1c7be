#!/bin/sh
# Installs router-hosts from this folder, as root:
#
#   ./install.sh            installs or upgrades it; configuration and data stay
#   ./install.sh remove     removes it, and its names from the resolver; configuration and data stay
#   ./install.sh purge      also deletes configuration and data
set -eu
umask 022
cd "$(dirname "$0")"
program=/usr/bin/router-hosts
# A removal has disabled the service, and the next installation enables it again.
was_enabled=/etc/router-hosts/was-enabled
# shellcheck source=/dev/null
. ./withdraw.sh
# shellcheck source=/dev/null
. ./unfinished-migration.sh

if [ -e /etc/openwrt_release ]; then
    system=openwrt
elif command -v systemctl >/dev/null; then
    system=systemd
else
    system=other
fi

# is_for_here PATH: whether a file of the package applies to this system.
is_for_here() {
    case $system:$1 in
    openwrt:usr/bin/* | openwrt:etc/* | openwrt:lib/*) ;;
    openwrt:*) false ;; # flash memory is small
    *:etc/* | *:lib/*) false ;;
    other:usr/lib/*) false ;;
    esac
}

# service ACTION [SUFFIX]: what the service manager is to do, if it runs.
service() {
    case $system in
    openwrt) "/etc/init.d/router-hosts${2:-}" "$1" ;;
    systemd) [ ! -d /run/systemd/system ] || systemctl "$1" "router-hosts${2:-}" ;;
    esac
}

# has_service: whether a node was set up here, and runs or starts with the machine.
has_service() {
    case $system in
    openwrt) [ -e /etc/router-hosts/node.toml ] && /etc/init.d/router-hosts enabled ;;
    systemd)
        [ -d /run/systemd/system ] || return 1
        systemctl --quiet is-enabled router-hosts 2>/dev/null || systemctl --quiet is-active router-hosts
        ;;
    *) false ;;
    esac
}

# replace_program NEW: for a machine without room for two programs. If the new one does not fit, the old one returns.
replace_program() {
    echo "there is no room for two binaries: the node stops while its binary is replaced" >&2
    old=$(mktemp)
    cp "$program" "$old"
    service stop
    service stop -root 2>/dev/null || true # version 0.10 has none
    # In place, which fails without a change while a node still runs.
    if ! cat "$1" >"$program"; then
        cat "$old" >"$program" || true
        rm "$old"
        if has_service; then service start; fi
        echo "the old binary is still installed" >&2
        exit 1
    fi
    rm "$old"
}

install_files() {
    # Also finds a package for another processor before anything is changed.
    if ! version=$(files/usr/bin/router-hosts --version); then
        echo "this binary does not run here: a machine of the type $(uname -m) needs another package" >&2
        exit 1
    fi
    refuse_unfinished_migration "$program" || exit 1
    # An earlier version may have pages that this one lacks.
    rm -rf /usr/share/doc/router-hosts/docs
    (cd files && find . -type f) | while read -r file; do
        file=${file#./}
        is_for_here "$file" || continue
        mkdir -p "/${file%/*}"
        # A running program cannot be overwritten, only replaced.
        if ! cp "files/$file" "/$file.new"; then
            rm -f "/$file.new"
            [ "/$file" = "$program" ] && [ -e "$program" ] || exit 1
            replace_program "files/$file"
            continue
        fi
        mv "/$file.new" "/$file"
    done
    [ "$system" != systemd ] || ./own-unit.sh
    if [ "$system" = systemd ] && [ -d /run/systemd/system ]; then
        systemd-sysusers router-hosts.conf
        systemd-tmpfiles --create router-hosts.conf
        systemctl daemon-reload
    fi
    restore_settings "$program"
    if [ -e "$was_enabled" ]; then service enable && rm "$was_enabled"; fi
    # The node transfers leadership before it stops.
    if has_service; then
        [ "$system" != systemd ] || install_services "$program"
        service stop
        service restart -root
        service start
    elif [ -d /run/systemd/system ] && [ -d /etc/systemd/system/router-hosts.service.d ]; then
        install_services "$program"
    fi
    [ ! -e /etc/router-hosts/vip.toml ] || service restart -vip || true
    echo "$version is installed"
    [ -e /etc/router-hosts/node.toml ] || echo "Next: ${SUDO_USER:+sudo }router-hosts init, or the join command that it has printed on another machine"
}

remove_files() {
    [ ! -e /etc/router-hosts/vip.toml ] || service stop -vip || true
    if has_service; then
        service stop
        service disable
        [ ! -e /etc/router-hosts/node.toml ] || touch "$was_enabled"
    fi
    if [ -e /etc/router-hosts/node.toml ]; then { service stop -root && service disable -root; } || true; fi
    # The installed program may be older, or gone.
    withdraw_names files/usr/bin/router-hosts
    (cd files && find . -type f) | while read -r file; do
        ! is_for_here "${file#./}" || rm -f "/${file#./}"
    done
    rm -rf /usr/share/doc/router-hosts
    [ "$system" != systemd ] || [ ! -d /run/systemd/system ] || systemctl daemon-reload
    echo "router-hosts is removed"
}

case ${1:-install} in
install) install_files ;;
remove) remove_files ;;
purge)
    remove_files
    ./purge.sh
    ;;
*)
    sed -n '2,/^set/s/^# \{0,1\}//p' "$0" >&2
    exit 2
    ;;
esac
