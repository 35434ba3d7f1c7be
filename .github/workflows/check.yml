# Runs the stages of .ci/run side by side.
name: check
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
permissions:
  contents: read
concurrency:
  group: check-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        stages: [lints web, tests simulation, stories, system]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The system tests need Debian, root, loop devices and namespaces. An overlay cannot keep its changes in the container's own overlay.
    container:
      image: rust:1-bookworm
      options: --privileged --init
      volumes: ["/dev:/dev", "/tmp"]
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/languages
      - uses: ./.github/actions/prepare
      # All jobs make the same build, so one of them saves its dependencies.
      - uses: Swatinem/rust-cache@v2
        with:
          shared-key: check
          save-if: ${{ matrix.stages == 'tests simulation' }}
      - run: bash .ci/run ${{ matrix.stages }}
