# Pushing a tag such as v0.1.0 creates a draft release, which is reviewed and published manually.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  packages:
    runs-on: ubuntu-latest
    container:
      # The binaries need this Debian release's libc or newer.
      image: rust:1.100-bookworm
      # The package test boots Debian.
      options: --privileged --tmpfs /run
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: The tag is the version, and the changelog has it
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -Fx "version = \"$version\"" Cargo.toml
          awk -v version="$version" '/^## / { on = $2 == version; next } on' CHANGELOG.md > notes.md
          test -s notes.md
      - run: cargo xtask test --package
      - run: mv notes.md target/package
      - uses: actions/upload-artifact@v4
        with:
          name: package
          path: target/package
  draft:
    needs: packages
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: package
          path: target/package
      - name: Build the image
        run: |
          # Artifacts do not preserve file modes.
          chmod 755 target/package/programs/*
          docker build -t localhost/rustidocs -f doc-service/packaging/Containerfile target/package
          docker save localhost/rustidocs | gzip > "target/package/rustidocs-${GITHUB_REF_NAME#v}-image.tar.gz"
      - name: Make the draft
        working-directory: target/package
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum -- *.deb *.tar.gz > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file notes.md ./*.deb ./*.tar.gz SHA256SUMS
