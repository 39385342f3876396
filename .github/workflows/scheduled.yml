# Runs the release tier, and searches for rare faults. A failure here blocks a release, but no pull request. See docs/testing.md.
name: Scheduled

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: [code, system, faults, delivery] # RELEASE_PARTS in the Makefile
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
      - run: .ci/run release ${{ matrix.part }}

  full-size:
    runs-on: ubuntu-latest
    timeout-minutes: 120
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
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make test-deps
      - run: make --keep-going e2e soak

  stress:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size 2g # the tests mount file systems
    strategy:
      fail-fast: false
      matrix:
        include: # the limits, in seconds for each test, keep a job within its timeout
          - packages: ./cart/...
            limit: 15
          - packages: ./api/... ./cmd/... ./crdt/... ./gossip/... ./web/...
            limit: 25
          - packages: ./internal/...
            limit: 25
          - packages: ./test/...
            limit: 90
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make test-deps
      - run: make stress PACKAGES='${{ matrix.packages }}' LIMIT=${{ matrix.limit }}

  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container: golang:1.27-bookworm
    strategy:
      fail-fast: false
      matrix:
        module: [., deploy/package, examples/existing-shop, examples/go, test/bench/baselines] # the modules in .ci only pin tools
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
        working-directory: ${{ matrix.module }}

  npm-audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Audit every lock file
        run: |
          status=0
          for lock in $(git ls-files '*package-lock.json'); do
            echo "$lock"
            (cd "$(dirname "$lock")" && npm audit --package-lock-only) || status=1
          done
          exit "$status"
