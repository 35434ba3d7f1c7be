#!/bin/sh
# Prints the licences of all crates in the program, each text once, with the files that have it:
#
#   dist/notices.sh
set -eu
cd "$(dirname "$0")/.."
sources=${CARGO_HOME:-$HOME/.cargo}/registry/src
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Crates of this repository have a folder behind the version.
RUSTFLAGS='--cfg jemalloc' cargo tree --locked -p router-hosts -e normal --prefix none --format '{p}' |
    grep -v ' (/' | sed 's/ (\*)$//' | sort -u >"$work/crates"
while read -r name version _; do
    # jemalloc has its own licence in a folder of its crate.
    find "$sources"/*/"$name-${version#v}" -maxdepth 2 -type f \
        \( -iname 'licen[sc]e*' -o -iname 'copying*' -o -iname 'copyright*' -o -iname 'notice*' \) | sort >"$work/files"
    [ -s "$work/files" ] || echo "$name $version has no text of its licence" >&2
    while read -r file; do
        text=$work/$(sha256sum <"$file" | cut -d' ' -f1)
        [ -e "$text.txt" ] || cp "$file" "$text.txt"
        echo "$name ${version#v}: ${file#"$sources"/*/*/}" >>"$text.names"
    done <"$work/files"
done <"$work/crates"

for names in "$work"/*.names; do
    printf '%s\n' ------------------------------------------------------------------------
    cat "$names"
    echo
    cat "${names%.names}.txt"
done
