#!/bin/sh
# Changes the manual and the compose files from "build it" to "download it", once, for the first release:
#
#   dist/release/announce.sh OWNER/REPOSITORY
#
# The argument names the repository on GitHub. The addresses are those at which .github/workflows/release.yml publishes.
set -eu
repository=${1:?which repository, as OWNER/REPOSITORY}
cd "$(dirname "$0")/../.."
. dist/release/common.sh
echo "$repository" | grep -qxE '[A-Za-z0-9_-]+/[A-Za-z0-9._-]+' || fail "$repository does not have the form OWNER/REPOSITORY"
latest=https://github.com/$repository/releases/latest
image=ghcr.io/$(echo "$repository" | tr '[:upper:]' '[:lower:]')
for page in README.md docs/start/install.md; do
    grep -q "^$unpublished" $page || fail "$page does not say \"$unpublished\"; edit its addresses manually"
done

# replace PAGE LAST-LINE: puts the standard input in place of the lines from that sentence on.
replace() {
    sed -i -e "/^$unpublished/r /dev/stdin" -e "/^$unpublished/,/^$2\$/d" "$1"
    echo "$1 is changed"
}

replace README.md '```' <<END
To [install](docs/start/install.md) or upgrade router-hosts on a PC or a Raspberry Pi, you need neither Rust nor a clone:

<!-- not run: it needs the internet -->
\`\`\`sh
curl -fsSL $latest/download/install.sh | sudo sh
\`\`\`
END

replace docs/start/install.md '' <<END
One line installs or upgrades router-hosts. The [script](#the-install-script) picks the package, and verifies its signature:

<!-- not run: it needs the internet -->
\`\`\`sh
curl -fsSL $latest/download/install.sh | sudo sh
\`\`\`

On OpenWrt, run \`wget -qO- $latest/download/install.sh | sh\`.

You can also [download a package]($latest) or [build one](#build-a-package), and install it as shown below.
The name of a downloaded file has no version, as in \`router-hosts-linux-arm64.deb\`.

END
sed -i "s|^Load the image on each machine with .*\\. Then see|Docker pulls the image \`$image\` by itself. See|" docs/start/install.md
cat dist/release/install-sections.md >>docs/start/install.md

# Compose pulls an image only without `pull_policy: never`.
for file in deploy/compose.yaml examples/compose/compose.yaml docs/start/docker.md; do
    sed -i -e "s| router-hosts:\\([0-9]\\)| $image:\\1|" -e '/^ *pull_policy: never$/d' -e '/^ *# From .docker load.;/d' $file
    echo "$file is changed"
done
