# Runs the slow checks of `just nightly` every night. tests/README.md describes them.
name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  lints:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: cargo install --locked just cargo-deny
      - uses: ./.github/actions/prepare
      - run: just lint-all
  campaigns:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The campaigns need root, loop devices and namespaces.
    container:
      image: rust:1-bookworm
      options: --privileged --init
      volumes: ["/dev:/dev", "/tmp"]
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 }
      - uses: ./.github/actions/languages
      - uses: mamba-org/setup-micromamba@v2
      - uses: ./.github/actions/prepare
      - run: |
          apt-get update -q
          apt-get install -qy --no-install-recommends bindfs busybox-static chromium debootstrap dnsmasq-base dnsutils e2fsprogs \
            gcc-aarch64-linux-gnu gcc-arm-linux-gnueabihf libc6-dev-arm64-cross libc6-dev-armhf-cross iproute2 \
            docker-compose dropbear-bin iptables libdevmapper1.02.1 libseccomp2 openssh-client procps \
            dpkg-dev fish groff-base nettle-dev pkgconf prometheus sudo systemd strace systemd-container zsh \
            isc-dhcp-server kea-dhcp-ddns-server kea-dhcp4-server knot musl-tools openssh-sftp-server pipx \
            etcd-server faketime jq keepalived lego nftables nginx-light patroni pebble postgresql python3-etcd \
            kmod qemu-system-arm qemu-system-x86 qemu-user-static sshfs unbound
          PIPX_BIN_DIR=/usr/local/bin pipx install schemathesis
          pip install grpcio-tools ansible-core==2.22.1 -r examples/pytest/requirements.txt
          cargo install --debug --locked --git "file://$PWD" --rev 9d144463 --root /opt/released router-hosts
      # These runners have only control groups of version 2.
      - run: ROUTER_HOSTS_RELEASED=/opt/released/bin/router-hosts tests/nightly/run.sh 120 --without-cgroups
  # The two commands of the README.
  macos:
    runs-on: macos-15
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/prepare
      - run: cargo run -p router-hosts --all-features -- dev --import examples/home.hosts --once
      # The tests listen at more addresses of loopback than 127.0.0.1, and run many nodes in one process.
      - run: |
          for last in 2 3 4 5 6 7 8 9; do sudo ifconfig lo0 alias "127.0.0.$last"; done
          ulimit -n 4096
          cargo test --workspace --all-features
