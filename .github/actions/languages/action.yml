name: Install the other languages
description: Installs the languages of the examples and the tests, which are newer than those of Debian
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with: { python-version-file: .python-version }
    - uses: actions/setup-node@v4
      with: { node-version: 26 }
    - uses: actions/setup-go@v6
      with: { go-version-file: examples/dns-test/go.mod, cache: false }
    - uses: actions/setup-java@v5
      with: { distribution: temurin, java-version: 25 }
