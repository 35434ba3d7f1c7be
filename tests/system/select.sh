#!/bin/bash
# Divides the system tests by nightly.txt. Reads the list of all tests, and prints the names of one part:
#
#   cargo test --workspace --all-features --test system -- --list | tests/system/select.sh ci|nightly
set -euo pipefail

case ${1:-} in
ci | nightly) ;;
*) echo "usage: tests/system/select.sh ci|nightly" >&2 && exit 2 ;;
esac

file=$(dirname "$0")/nightly.txt
all=$(sed -n 's/: test$//p')
nightly=$(grep -v -e '^#' -e '^$' "$file")
if unknown=$(grep -vxF "$all" <<<"$nightly"); then
    printf '%s names tests that do not exist; correct or delete these lines:\n%s\n' "$file" "$unknown" >&2
    exit 1
fi

if [ "$1" = ci ]; then grep -vxF "$nightly" <<<"$all"; else echo "$nightly"; fi
