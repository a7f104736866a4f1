# `cargo xtask test --all`, split into jobs because each is limited to six hours. The documentation examples,
# the web app's unit tests and the simulation's determinism check already run in ci.yml.
name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  part:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command:
          # With extra arguments, --all runs only nextest.
          - test --all --partition hash:1/3
          - test --all --partition hash:2/3
          - test --all --partition hash:3/3
          - sim --seeds 1000
          - test --openapi
          - test --pairs
          - test --peers
          - test --package
          - test --s3
          - test --redis-suite
          - test --fuzz
          - test --other-servers
    runs-on: ubuntu-latest
    container:
      image: rust:1.100-bookworm
      # The tests create network namespaces, and the package test boots Debian.
      options: --privileged --tmpfs /run
    timeout-minutes: 300
    env:
      CARGO_INCREMENTAL: 0
      # A new seed every night. Running a job again replays it.
      RUSTIDOCS_SEED: ${{ github.run_id }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.command == 'test --s3' || matrix.command == 'test --other-servers'
        with:
          init-shell: none
      - run: cargo xtask ${{ matrix.command }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failure-${{ strategy.job-index }}
          if-no-files-found: ignore
          path: |
            target/nextest/*/junit.xml
            */fuzz/artifacts
