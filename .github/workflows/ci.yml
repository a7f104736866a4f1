name: CI
on:
  push:
    branches: [main]
  pull_request:
jobs:
  all:
    runs-on: ubuntu-latest
    container:
      image: rust:1.100-bookworm
      # Network partition tests create network namespaces.
      options: --privileged
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: rustup component add clippy rustfmt
      # Caches compiled dependencies and cargo-nextest.
      - uses: Swatinem/rust-cache@v2
        with:
          save-if: ${{ github.ref == 'refs/heads/main' }}
          cache-on-failure: true
      - run: bash .ci/run
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: test-times
          path: target/nextest/*/junit.xml
  licences:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: EmbarkStudios/cargo-deny-action@v2
