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
            - ${config-path}/migrations/**
            - "!$test"
          allow:
            - $gostd
            - github.com/cespare/xxhash/v2
            - github.com/spf13
            - github.com/vmihailenco/msgpack/v5
            - golang.org/x/sys/unix
            - golang.org/x/text
        crdt:
          list-mode: strict
          files:
            - ${config-path}/crdt/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/pack$
            - github.com/vmihailenco/msgpack/v5
        rules:
          list-mode: strict
          files:
            - ${config-path}/cart/rules/**
            - "!$test"
          allow:
            - $gostd
            - cartd/crdt$
            - cartd/internal/base/wire$
            - github.com/cespare/xxhash/v2
            - golang.org/x/text
        replication:
          list-mode: strict
          files:
            - ${config-path}/gossip/replication/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/dualjson$
            - cartd/internal/base/pack$
            - cartd/internal/base/slots$
        # The programs in internal import the engine, and never the reverse. These are the engine's own parts in there.
        engine:
          list-mode: lax
          files:
            - ${config-path}/api/**
            - ${config-path}/cart/**
            - ${config-path}/crdt/**
            - ${config-path}/gossip/**
            - ${config-path}/internal/additions/**
            - ${config-path}/internal/guest/**
            - ${config-path}/internal/hold/**
            - ${config-path}/internal/logpos/**
            - ${config-path}/internal/privacy/**
            - "!${config-path}/cart/storetest/**"
            - "!$test"
          allow:
            - cartd/internal/additions$
            - cartd/internal/base
            - cartd/internal/guest$
            - cartd/internal/hold$
            - cartd/internal/logpos$
            - cartd/internal/privacy$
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
            - ${config-path}/internal/guest/**
            - ${config-path}/internal/hold/**
            - ${config-path}/internal/privacy/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/checkout$
            - cartd/cart/internal
            - cartd/cart/quote$
            - cartd/cart/rules$
            - cartd/cart/store$
            - cartd/crdt$
            - cartd/internal/additions$
            - cartd/internal/base
            - cartd/internal/hold$
            - cartd/internal/privacy$
            - github.com/cespare/xxhash/v2
            - github.com/vmihailenco/msgpack/v5
            - go.opentelemetry.io/otel
            - golang.org/x/net/idna
            - golang.org/x/sync/errgroup
            - golang.org/x/text/unicode/norm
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
            - cartd/cart/rules$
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
        # Stores implement cart/store, and do not import the service.
        stores:
          list-mode: strict
          files:
            - ${config-path}/cart/postgres/**
            - ${config-path}/cart/spill/**
            - ${config-path}/cart/sqlite/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart/internal/stored$
            - cartd/cart/rules$
            - cartd/cart/store$
            - cartd/crdt$
            - cartd/internal/additions$
            - cartd/internal/base
            - cartd/internal/logpos$
            - cartd/migrations$
            - github.com/cespare/xxhash/v2
            - github.com/jackc/pgservicefile$
            - github.com/jackc/pgx/v5
            - github.com/pressly/goose/v3
            - go.opentelemetry.io/otel/trace$
            - modernc.org/sqlite
        ledgers:
          list-mode: strict
          files:
            - ${config-path}/cart/checkout/*/*.go
            - "!$test"
          allow:
            - $gostd
            - cartd/cart
            - cartd/internal/additions$
            - cartd/internal/base
            - cartd/internal/hold$
            - cartd/internal/privacy$
            - cartd/migrations$
            - github.com/jackc/pgx/v5
            - github.com/pressly/goose/v3
            - github.com/vmihailenco/msgpack/v5
            - modernc.org/sqlite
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
        api:
          list-mode: strict
          files:
            - ${config-path}/api/*.go
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/checkout$
            - cartd/cart/quote$
            - cartd/cart/rules$
            - cartd/cart/store$
            - cartd/internal/base
            - cartd/internal/guest$
            - cartd/internal/hold$
            - cartd/internal/privacy$
            - github.com/go-chi
            - github.com/klauspost/compress/flate
            - github.com/oapi-codegen/runtime
            - github.com/prometheus/client_golang
            - go.opentelemetry.io/otel
            - golang.org/x/time/rate
        # Programs that use the client do not link the server.
        client:
          list-mode: strict
          files:
            - ${config-path}/api/client/**
            - "!$test"
          allow:
            - $gostd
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
        web:
          list-mode: strict
          files:
            - ${config-path}/web/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base
        adapters:
          list-mode: strict
          files:
            - ${config-path}/internal/catalog/**
            - ${config-path}/internal/jwtauth/**
            - ${config-path}/internal/webhook/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart/checkout$
            - cartd/cart/checkout/sqlledger$
            - cartd/cart/rules$
            - cartd/internal/base
            - cartd/internal/catalog/xlsx$
            - github.com/MicahParks
            - github.com/golang-jwt/jwt/v5
            - github.com/xuri/excelize/v2$
            - golang.org/x/text
            - golang.org/x/time/rate
        # The runner knows no driver, so that each store and ledger links only its own.
        additions:
          list-mode: strict
          files:
            - ${config-path}/internal/additions/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base
            - cartd/migrations$
        logpos:
          list-mode: strict
          files:
            - ${config-path}/internal/logpos/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart/store$
        backend:
          list-mode: strict
          files:
            - ${config-path}/internal/backend/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/quote$
            - cartd/cart/rules$
            - cartd/internal/base/phrase$
            - cartd/internal/hold$
            - github.com/standard-webhooks/standard-webhooks/libraries/go
            - go.opentelemetry.io/otel
            - golang.org/x/time/rate
        below-node:
          list-mode: strict
          files:
            - ${config-path}/internal/keyfile/**
            - ${config-path}/internal/ops/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api$
            - cartd/cart
            - cartd/crdt$
            - cartd/gossip
            - cartd/internal/base
            - cartd/internal/jwtauth$
            - cartd/internal/keyfile$
            - cartd/internal/ops
            - cartd/internal/webhook$
        node:
          list-mode: strict
          files:
            - ${config-path}/internal/node/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api$
            - cartd/cart
            - cartd/gossip
            - cartd/internal/base
            - cartd/internal/backend$
            - cartd/internal/catalog$
            - cartd/internal/hold$
            - cartd/internal/jwtauth$
            - cartd/internal/keyfile$
            - cartd/internal/node/
            - cartd/internal/ops/status$
            - cartd/internal/webhook$
            - cartd/web$
            - github.com/coreos/go-systemd/v22/daemon
            - github.com/exaring/otelpgx
            - github.com/go-logr/logr
            - github.com/pires/go-proxyproto
            - github.com/prometheus/client_golang
            - go.opentelemetry.io/otel
        # The load generator uses cartd only through its HTTP API.
        cartload:
          list-mode: strict
          files:
            - ${config-path}/cmd/cartload/**
            - ${config-path}/internal/cartload/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api$
            - cartd/api/shop$
            - cartd/cart/rules$
            - cartd/internal/base
            - cartd/internal/cartload
            - github.com/HdrHistogram/hdrhistogram-go
            - github.com/prometheus/procfs
            - github.com/spf13
            - golang.org/x
        demo:
          list-mode: strict
          files:
            - ${config-path}/internal/demo/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart
            - cartd/crdt$
            - cartd/gossip
            - cartd/internal/base
            - cartd/internal/cartload/checker$
            - cartd/internal/cartload/cartclient$
            - cartd/internal/demo
            - cartd/internal/hold$
            - cartd/internal/keyfile$
            - cartd/internal/node$
            - cartd/internal/privacy$
            - cartd/internal/sampleshop$
            - cartd/internal/webhook$
            - cartd/web$
            - github.com/HdrHistogram/hdrhistogram-go
        # The sample shop uses only what a real shop could import.
        sampleshop:
          list-mode: strict
          files:
            - ${config-path}/internal/sampleshop/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api/client$
            - cartd/api/shop$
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
        # A new top-level package may import only the standard library until it has a rule.
        unlisted:
          list-mode: strict
          files:
            - $all
            - "!${config-path}/internal/testutil/**"
            - "!${config-path}/test/**"
            - "!${config-path}/cart/storetest/**"
            - "!${config-path}/cart/checkout/ledgertest/**"
            - "!${config-path}/api/**"
            - "!${config-path}/cart/**"
            - "!${config-path}/cmd/**"
            - "!${config-path}/crdt/**"
            - "!${config-path}/gossip/**"
            - "!${config-path}/web/**"
            - "!${config-path}/internal/additions/**"
            - "!${config-path}/internal/backend/**"
            - "!${config-path}/internal/base/**"
            - "!${config-path}/internal/cartload/**"
            - "!${config-path}/internal/catalog/**"
            - "!${config-path}/internal/cli/**"
            - "!${config-path}/internal/demo/**"
            - "!${config-path}/internal/guest/**"
            - "!${config-path}/internal/hold/**"
            - "!${config-path}/internal/privacy/**"
            - "!${config-path}/internal/jwtauth/**"
            - "!${config-path}/internal/keyfile/**"
            - "!${config-path}/internal/logpos/**"
            - "!${config-path}/internal/node/**"
            - "!${config-path}/internal/ops/**"
            - "!${config-path}/internal/sampleshop/**"
            - "!${config-path}/internal/webhook/**"
            - "!$test"
          allow:
            - $gostd
        # The core is tested without the layers above it.
        core-tests:
          list-mode: strict
          files:
            - ${config-path}/crdt/**_test.go
            - ${config-path}/gossip/**_test.go
          allow:
            - $gostd
            - cartd/crdt
            - cartd/gossip
            - cartd/internal/base
            - cartd/internal/testutil
            - github.com/hashicorp/memberlist
            - github.com/vmihailenco/msgpack/v5
            - go.uber.org/goleak
            - pgregory.net/rapid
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
