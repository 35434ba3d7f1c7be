name: Prepare a job
description: Pins Rust for all workflows of this repository, and prepares their containers
runs:
  using: composite
  steps:
    # A new Rust brings new warnings, which are errors here, and changes the size of the binary for routers.
    - shell: sh
      env:
        RUSTUP_TOOLCHAIN: 1.100.1
      run: |
        rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update --profile minimal --component clippy,rustfmt
        echo "RUSTUP_TOOLCHAIN=$RUSTUP_TOOLCHAIN" >>"$GITHUB_ENV"
    - shell: sh
      run: git config --global --add safe.directory '*'
    # Tests create user namespaces without root, which Ubuntu's kernel restricts. Only a privileged container can write here.
    - shell: sh
      run: |
        restriction=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
        if [ -w $restriction ]; then echo 0 >$restriction; fi
