# Publishes a release for each tag such as v0.1.0. CONTRIBUTING.md has the steps before.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  release:
    runs-on: ubuntu-24.04
    env:
      MAINTAINER: ${{ github.repository_owner }} <${{ github.repository_owner }}@users.noreply.github.com>
    steps:
      - uses: actions/checkout@v4
      - run: |
          rustup component add llvm-tools
          rustup target add aarch64-unknown-linux-gnu armv7-unknown-linux-gnueabihf
          sudo apt-get update -q
          sudo apt-get install -qy gcc-aarch64-linux-gnu gcc-arm-linux-gnueabihf busybox-static debian-archive-keyring debootstrap dnsmasq-base \
            qemu-user-static
      - run: |
          (umask 077 && printf '%s\n' "$SIGNING_KEY_TEXT" >"$RUNNER_TEMP/key")
          SIGNING_KEY="$RUNNER_TEMP/key" dist/release.sh "$RUNNER_TEMP/release"
          rm "$RUNNER_TEMP/key"
        env:
          SIGNING_KEY_TEXT: ${{ secrets.RELEASE_SIGNING_KEY }}
      - run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { on = $2 == version; next } on' CHANGELOG.md >"$RUNNER_TEMP/notes"
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes" "$RUNNER_TEMP"/release/*
        env:
          GH_TOKEN: ${{ github.token }}
