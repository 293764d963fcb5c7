# Tests each change. For a tag, it also builds the release's files and attaches them to a draft release.
# This workflow has been checked with actionlint, but has not run.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # The tests mount file systems and make network namespaces. --init reaps the servers that they kill.
      options: --privileged --init
    steps:
      # Without Git, the checkout would have no history, and the server no commit.
      - run: apt-get update && apt-get install -y git ca-certificates
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: .ci/run

  build:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      matrix:
        architecture: [amd64, arm64]
    container:
      image: debian:13  # for OpenSSL 3.5
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y git ca-certificates
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
      - name: Compare the tag with the version
        run: grep -F "project(keelson VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
      - run: ./dev archive --arch ${{ matrix.architecture }}
      - run: ./dev image --arch ${{ matrix.architecture }}  # builds the package too
      - run: mkdir release && mv build/package/keelson[-_]* build/package/lab/keelson-* release
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.architecture }}
          path: release

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: sha256sum keelson* >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --notes "See CHANGELOG.md." keelson* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
