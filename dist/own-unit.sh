#!/bin/sh
# Removes the unit that `router-hosts init` or `join` has written for a program without a package, or an unchanged one
# from before there were packages: it would hide the unit of the package. The .deb package contains these lines, too.
set -eu
own=/etc/systemd/system/router-hosts.service
earlier=391d9365f347c5ccd028265f36bd0f0d95841b05dc184759e0c71d1ceb469876
if grep -qs '^# router-hosts wrote this unit' "$own" || sha256sum "$own" 2>/dev/null | grep -q "^$earlier"; then
    old=$(sed -n 's/^ExecStart=\([^ ]*\).*/\1/p' "$own")
    rm "$own"
    if [ "$old" != /usr/bin/router-hosts ]; then
        # The units of the virtual address and of the daily backup name the program, too.
        pattern=$(printf %s "$old" | sed 's/[][\\.*^$@]/\\&/g')
        for unit in "${own%.service}"-*.service; do
            [ -z "$old" ] || [ ! -f "$unit" ] || [ -L "$unit" ] ||
                sed -i "s@^\([A-Za-z]*=[-\"]\?\)$pattern\([ \"]\|\$\)@\1/usr/bin/router-hosts\2@" "$unit"
        done
        echo "The services run /usr/bin/router-hosts from now on. Delete the old binary, which your shell may find first: $old"
    fi
elif [ -f "$own" ]; then
    echo "The unit of this package has no effect, because $own hides it. Delete that file if you do not need it, then run:"
    echo "systemctl daemon-reload && systemctl restart router-hosts"
fi
# With the unit that version 0.6 or earlier has written for the virtual IP, systemd deletes the last error at each restart.
vip=/etc/systemd/system/router-hosts-vip.service
if [ -f "$vip" ] && [ ! -L "$vip" ] && ! grep -q '^RuntimeDirectoryPreserve=' "$vip"; then
    sed -i '/^RuntimeDirectory=router-hosts-vip$/a RuntimeDirectoryPreserve=restart' "$vip"
fi
