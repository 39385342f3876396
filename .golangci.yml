# Run as `make lint`; the version of the linter is pinned in .ci/lint/go.mod.
version: "2"

run:
  modules-download-mode: readonly
  relative-path-mode: gomod
  build-tags: [e2e, release]

linters:
  default: standard
  enable:
    - bodyclose
    - depguard
    - errorlint
    - misspell
    - nolintlint
    - revive
    - rowserrcheck
    - sloglint
    - sqlclosecheck
    - unconvert
    - unparam
    - usetesting

  settings:
    # Imports run one way: internal/base, crdt, cart, the adapters, internal/node, internal/cli, cmd. A strict rule allows only
    # what it lists. A file must satisfy every rule that matches it.
    depguard:
      rules:
        # Leaf packages import nothing of cartd.
        base:
          list-mode: strict
          files:
            - ${config-path}/internal/base/**
            - ${config-path}/migrations/*.go
            - "!${config-path}/internal/base/pg/**"
            - "!$test"
          allow:
            - $gostd
            - github.com/cespare/xxhash/v2
            - github.com/spf13
            - github.com/vmihailenco/msgpack/v5
            - golang.org/x/sys/unix
            - golang.org/x/text
        pg:
          list-mode: strict
          files:
            - ${config-path}/internal/base/pg/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base
            - github.com/jackc/pgservicefile
            - github.com/jackc/pgx/v5
            - golang.org/x/sys/unix
        # The ledger may be in a database of its own, and shares only its connections with the cart store.
        ledger:
          list-mode: lax
          files:
            - ${config-path}/cart/checkout/**
            - "!$test"
          deny:
            - pkg: cartd/cart/postgres
              desc: use cartd/internal/base/pg
        crdt:
          list-mode: strict
          files:
            - ${config-path}/crdt/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/pack$
            - github.com/vmihailenco/msgpack/v5
        # The programs in internal import the engine. Of internal, the engine imports only base.
        engine:
          list-mode: lax
          files:
            - ${config-path}/api/**
            - ${config-path}/cart/**
            - ${config-path}/crdt/**
            - ${config-path}/gossip/**
            - ${config-path}/migrations/**
            - "!${config-path}/cart/storetest/**"
            - "!$test"
          allow:
            - cartd/internal/base
          deny:
            - pkg: cartd/internal
        # Pure packages use neither files nor the network.
        pure:
          list-mode: lax
          files:
            - ${config-path}/crdt/**
            - ${config-path}/cart/rules/**
            - ${config-path}/gossip/replication/**
            - "!$test"
          deny:
            - pkg: database/sql
            - pkg: net$
            - pkg: net/http
            - pkg: os
            - pkg: syscall
        # The services know no network, SQL or HTTP.
        core:
          list-mode: strict
          files:
            - ${config-path}/cart/*.go
            - ${config-path}/cart/checkout/*.go
            - ${config-path}/cart/checkout/internal/**
            - ${config-path}/cart/internal/**
            - ${config-path}/cart/quote/**
            - ${config-path}/cart/store/**
            - ${config-path}/cart/guest/**
            - ${config-path}/cart/hold/**
            - ${config-path}/cart/checkout/payment/**
            - ${config-path}/cart/privacy/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/checkout$
            - cartd/cart/checkout/internal
            - cartd/cart/hold$
            - cartd/cart/internal
            - cartd/cart/privacy$
            - cartd/cart/quote$
            - cartd/cart/rules
            - cartd/cart/store$
            - cartd/crdt$
            - cartd/internal/base
            - cartd/migrations/additions$
            - github.com/cespare/xxhash/v2
            - github.com/vmihailenco/msgpack/v5
            - go.opentelemetry.io/otel
            - golang.org/x/net/idna
            - golang.org/x/sync/errgroup
            - golang.org/x/text/unicode/norm
            - golang.org/x/time/rate
        # Inside package cart, imports run from requests to jobs and memory, and from those to support. Any package in
        # cart/internal may import only support, so a new one starts out as a job.
        cart-layers:
          list-mode: lax
          files:
            - ${config-path}/cart/internal/**
            - "!${config-path}/cart/internal/shoptest/**"
            - "!$test"
          allow:
            - cartd/cart/internal/clock$
            - cartd/cart/internal/commit$
            - cartd/cart/internal/flush$
            - cartd/cart/internal/latency$
            - cartd/cart/internal/lease$
            - cartd/cart/internal/sched$
            - cartd/cart/internal/source$
            - cartd/cart/hold$
            - cartd/cart/privacy$
            - cartd/cart/rules
            - cartd/cart/store$
          deny:
            - pkg: cartd/cart
              desc: declare an interface for what the package needs, and let package cart connect it
        cart-memory:
          list-mode: lax
          files:
            - $all
            - "!${config-path}/cart/*.go"
          deny:
            - pkg: cartd/cart/internal/resident
              desc: only package cart may reach the carts in memory
        # Payloads are opaque to gossip, so it imports neither cart nor crdt.
        gossip:
          list-mode: strict
          files:
            - ${config-path}/gossip/**
            - "!$test"
          allow:
            - $gostd
            - cartd/gossip
            - cartd/internal/base
            - github.com/hashicorp/memberlist
            - github.com/vmihailenco/msgpack/v5
        # Programs that use the client do not link the server.
        client:
          list-mode: strict
          files:
            - ${config-path}/api/client/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/currency$
            - cartd/internal/base/fixedpoint$
            - github.com/oapi-codegen/runtime
            - go.yaml.in/yaml/v3
        shop:
          list-mode: strict
          files:
            - ${config-path}/api/shop/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api/client$
            - github.com/standard-webhooks/standard-webhooks/libraries/go
        # The load generator uses cartd only through its HTTP API.
        cartload:
          list-mode: strict
          files:
            - ${config-path}/cmd/cartload/**
            - ${config-path}/internal/cartload/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api/client$
            - cartd/api/shop$
            - cartd/cart/rules$
            - cartd/internal/base
            - cartd/internal/cartload
            - github.com/HdrHistogram/hdrhistogram-go
            - github.com/prometheus/procfs
            - github.com/spf13
            - golang.org/x
        # Code that ships imports no test support.
        shipped:
          list-mode: lax
          files:
            - $all
            - "!${config-path}/internal/testutil/**"
            - "!${config-path}/test/**"
            - "!${config-path}/cart/storetest/**"
            - "!${config-path}/cart/checkout/ledgertest/**"
            - "!$test"
          deny:
            - pkg: cartd/cart/checkout/ledgertest
            - pkg: cartd/cart/storetest
            - pkg: cartd/internal/testutil
            - pkg: cartd/test
            - pkg: testing
    errcheck:
      exclude-functions:
        # These cannot fail.
        - (*github.com/cespare/xxhash/v2.Digest).Write
        - (*github.com/cespare/xxhash/v2.Digest).WriteString
        # A failed write means that the client has disconnected, so the error cannot be reported.
        - (net/http.ResponseWriter).Write
        # Any error from these was already returned by the read, by Rows.Err or by the failed statement.
        - (io.ReadCloser).Close
        - (*database/sql.Rows).Close
        - (*database/sql.Tx).Rollback
    nolintlint:
      allow-unused: false
      require-explanation: true
      require-specific: true
    revive:
      enable-default-rules: true
      rules:
        - name: context-as-argument
          arguments:
            - allow-types-before: "*testing.T,*testing.B,testing.TB,*rapid.T"
    sloglint:
      no-mixed-args: true
      static-msg: true
      key-naming-case: snake
    staticcheck:
      # The default checks, without the rewrites that are purely a matter of style.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1008]
    usetesting:
      os-temp-dir: true

  exclusions:
    generated: strict
    rules:
      # A command cannot report that writing to its terminal failed.
      - path: ^(cmd|internal/(cli|ops))/
        source: fmt\.Fprint
        linters: [errcheck]
      # A test cannot act on errors during teardown.
      - path: (_test\.go$|^test/internal/)
        source: \.(Close|Kill|Wait)\(\)$|os\.Remove(All)?\(
        linters: [errcheck]
      # These responses come from a fake transport and hold no connection.
      - path: ^internal/cartload/replay/client_test\.go$
        linters: [bodyclose]
      # The interface returns an error because some commands can fail.
      - path: ^cart/rules/command\.go$
        text: '\.apply - result 1 \(error\) is always nil'
        linters: [unparam]
      # z is the destination of a join, as in math/big.
      - path: ^crdt/
        text: receiver name z should be consistent
        linters: [revive]

formatters:
  enable:
    - gofumpt
    - goimports
  settings:
    gofumpt:
      module-path: cartd
    goimports:
      local-prefixes: [cartd]
  exclusions:
    generated: strict

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
