# shellcheck shell=sh
# Only `migrate` of versions up to 0.10 can end a migration. The .deb and .ipk packages contain these lines, and install.sh reads them.

# refuse_unfinished_migration PROGRAM: fails if the installed PROGRAM has a migration to end.
refuse_unfinished_migration() {
    for journal in /etc/router-hosts/migration/*.json /etc/router-hosts/migration/adguard-*/*.json; do
        grep -qsE '"phase":"(moving|rolling_back)"' "$journal" || continue
        "$1" migrate --help >/dev/null 2>&1 || return 0
        router=$(basename "$journal" .json | sed -n 's/^router-/ --router /p')
        echo "error: a migration is unfinished, and the new version has no \`migrate\`" >&2
        echo "hint: run \`$1 migrate$router\`, or add --undo to go back; then repeat the upgrade" >&2
        return 1
    done
}
