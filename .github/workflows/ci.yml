# Runs the same Make targets as .ci/run, as parallel jobs. See docs/testing.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Runs the tests as a new contributor would: without root, and with only Go installed.
  default:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make test

  checks:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size 2g # the tests create network namespaces and mount file systems
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: sources
            targets: fmt-check lint generate-check web-check client-check openapi-check python-check workflow-check
          - name: end to end
            targets: e2e
          - name: races and fuzzing
            targets: race fuzz-smoke
          - name: release
            targets: release-check
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the compatibility checks build the released commits
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.name == 'release' || matrix.name == 'sources'
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make test-deps
      - run: make --keep-going ${{ matrix.targets }}
