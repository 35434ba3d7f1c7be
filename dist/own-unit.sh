#!/bin/sh
# Removes the units that `router-hosts init` or `join` has written for a program without a package: they would hide the
# units of the package. The .deb package contains these lines, too.
set -eu
own=/etc/systemd/system/router-hosts.service
! grep -qs '^# router-hosts wrote this unit' "${own%.service}-root.service" || rm "${own%.service}-root.service"
if grep -qs '^# router-hosts wrote this unit' "$own"; then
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
