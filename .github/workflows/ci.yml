# The gate for every change. See docs/testing.md.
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
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: '1.27' # go.mod would select exactly 1.27.0
          check-latest: true
      - run: make test

  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size 2g # the tests create network namespaces and mount file systems
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the compatibility checks build the released commits
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run
