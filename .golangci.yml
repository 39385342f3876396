# Run as `make lint`; the version of the linter is pinned in .ci/lint/go.mod.
version: "2"

run:
  modules-download-mode: readonly
  relative-path-mode: gomod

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
    # Imports run one way: crdt, cart, then the adapters, then cmd. A list allows what it names and
    # nothing else; a folder without a list of its own may import the standard library only.
    depguard:
      rules:
        crdt:
          list-mode: strict
          files:
            - ${config-path}/crdt/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/pack$
            - github.com/vmihailenco/msgpack/v5
        crdt-test:
          list-mode: strict
          files:
            - ${config-path}/crdt/**_test.go
          allow:
            - $gostd
            - cartd/internal/base/pack$
            - cartd/crdt
            - github.com/vmihailenco/msgpack/v5
            - go.uber.org/goleak
            - pgregory.net/rapid
        cart:
          list-mode: strict
          files:
            - ${config-path}/cart/*.go
            - "!$test"
          allow:
            - $gostd
            - cartd/cart/rules$
            - cartd/internal/base/offheap$
            - cartd/internal/base/slots$
            - cartd/crdt$
            - github.com/cespare/xxhash/v2
            - go.opentelemetry.io/otel/attribute
            - go.opentelemetry.io/otel/codes
            - go.opentelemetry.io/otel/trace
        rules:
          list-mode: strict
          files:
            - ${config-path}/cart/rules/**
            - "!$test"
          allow:
            - $gostd
            - cartd/crdt$
            - github.com/cespare/xxhash/v2
            - golang.org/x/text
        # What is pure reaches neither files nor the network.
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
        storetest:
          list-mode: strict
          files:
            - ${config-path}/cart/storetest/**
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/rules$
            - cartd/crdt$
            - go.uber.org/goleak
            - pgregory.net/rapid
        sqlite:
          list-mode: strict
          files:
            - ${config-path}/cart/sqlite/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/internal
            - cartd/cart/rules$
            - cartd/crdt$
            - cartd/migrations$
            - github.com/cespare/xxhash/v2
            - github.com/pressly/goose/v3
            - modernc.org/sqlite
        spill:
          list-mode: strict
          files:
            - ${config-path}/cart/spill/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/internal
        stored:
          list-mode: strict
          files:
            - ${config-path}/cart/internal/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/rules$
            - cartd/crdt$
            - github.com/cespare/xxhash/v2
        postgres:
          list-mode: strict
          files:
            - ${config-path}/cart/postgres/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/internal
            - cartd/crdt$
            - cartd/migrations$
            - github.com/jackc/pgx/v5
            - github.com/pressly/goose/v3
        pgtest:
          list-mode: strict
          files:
            - ${config-path}/internal/testutil/pgtest/**
          allow:
            - $gostd
            - github.com/jackc/pgx/v5
        loadgen:
          list-mode: strict
          files:
            - ${config-path}/internal/cartload/driver/**
            - "!$test"
          allow:
            - $gostd
            - github.com/HdrHistogram/hdrhistogram-go
            - golang.org/x/sys/unix
        offheap:
          list-mode: strict
          files:
            - ${config-path}/internal/base/offheap/**
            - "!$test"
          allow:
            - $gostd
            - github.com/cespare/xxhash/v2
            - golang.org/x/sys/unix
        pack:
          list-mode: strict
          files:
            - ${config-path}/internal/base/pack/**
            - "!$test"
          allow:
            - $gostd
            - github.com/vmihailenco/msgpack/v5
        program:
          list-mode: strict
          files:
            - ${config-path}/internal/base/program/**
            - "!$test"
          allow:
            - $gostd
            - github.com/spf13/cobra
            - github.com/spf13/pflag
        textfile:
          list-mode: strict
          files:
            - ${config-path}/internal/base/textfile/**
            - "!$test"
          allow:
            - $gostd
            - golang.org/x/text
        products:
          list-mode: strict
          files:
            - ${config-path}/internal/catalog/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart/rules$
            - cartd/internal/base/textfile$
            - golang.org/x/text
        workload:
          list-mode: strict
          files:
            - ${config-path}/internal/cartload/checker/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api$
        api:
          list-mode: strict
          files:
            - ${config-path}/api/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api
            - cartd/cart$
            - cartd/cart/checkout$
            - cartd/cart/rules$
            - cartd/internal/base/accept$
            - github.com/go-chi/chi/v5
            - github.com/go-chi/cors
            - github.com/klauspost/compress/flate
            - github.com/oapi-codegen/runtime
            - github.com/prometheus/client_golang
            - go.opentelemetry.io/otel
            - go.yaml.in/yaml/v3
            - golang.org/x/time/rate
        # What its users import brings nothing of the server along.
        client:
          list-mode: strict
          files:
            - ${config-path}/api/client/**
            - "!$test"
          allow:
            - $gostd
            - github.com/oapi-codegen/runtime
            - go.yaml.in/yaml/v3
        gossip:
          list-mode: strict
          files:
            - ${config-path}/gossip/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/pack$
            - cartd/internal/base/slots$
            - cartd/gossip
            - github.com/hashicorp/memberlist
            - github.com/vmihailenco/msgpack/v5
        replication:
          list-mode: strict
          files:
            - ${config-path}/gossip/replication/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/pack$
            - cartd/internal/base/slots$
        gossip-test:
          list-mode: strict
          files:
            - ${config-path}/gossip/**_test.go
          allow:
            - $gostd
            - cartd/internal/base/pack$
            - cartd/internal/base/slots$
            - cartd/gossip
            - cartd/internal/testutil/handbook$
            - github.com/hashicorp/memberlist
            - github.com/vmihailenco/msgpack/v5
            - go.uber.org/goleak
            - pgregory.net/rapid
        node:
          list-mode: strict
          files:
            - ${config-path}/internal/node/*.go
            - "!$test"
          allow:
            - $gostd
            - cartd/api$
            - cartd/cart$
            - cartd/cart/checkout$
            - cartd/cart/checkout/postgres$
            - cartd/cart/checkout/sqlite$
            - cartd/cart/checkout/sqlledger$
            - cartd/cart/postgres$
            - cartd/cart/rules$
            - cartd/cart/spill$
            - cartd/cart/sqlite$
            - cartd/gossip$
            - cartd/gossip/replication$
            - cartd/internal/base/fileutil$
            - cartd/internal/jwtauth$
            - cartd/internal/keyfile$
            - cartd/internal/base/loopback$
            - cartd/internal/node/customerkey$
            - cartd/internal/node/edge$
            - cartd/internal/node/metrics$
            - cartd/internal/node/reload$
            - cartd/internal/node/tracing$
            - cartd/internal/base/program$
            - cartd/internal/ops/status$
            - cartd/internal/webhook$
            - cartd/web$
            - github.com/coreos/go-systemd/v22/daemon
            - github.com/exaring/otelpgx
            - github.com/prometheus/client_golang
            - go.opentelemetry.io/otel
        status:
          list-mode: strict
          files:
            - ${config-path}/internal/ops/status/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/gossip$
            - cartd/gossip/replication$
        metrics:
          list-mode: strict
          files:
            - ${config-path}/internal/node/metrics/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/internal/node/edge$
            - cartd/internal/base/program$
            - cartd/internal/ops/status$
            - github.com/prometheus/client_golang
        tracing:
          list-mode: strict
          files:
            - ${config-path}/internal/node/tracing/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/program$
            - github.com/go-logr/logr
            - go.opentelemetry.io/otel
        reload:
          list-mode: strict
          files:
            - ${config-path}/internal/node/reload/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api$
            - cartd/cart$
            - cartd/gossip$
            - cartd/internal/base/fileutil$
            - cartd/internal/jwtauth$
            - cartd/internal/keyfile$
            - cartd/internal/catalog$
            - cartd/internal/ops/status$
            - cartd/internal/webhook$
        keyfile:
          list-mode: strict
          files:
            - ${config-path}/internal/keyfile/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api$
            - cartd/cart/rules$
            - cartd/gossip$
            - cartd/internal/base/fileutil$
            - cartd/internal/jwtauth$
            - cartd/internal/base/textfile$
            - cartd/internal/webhook$
        rotation:
          list-mode: strict
          files:
            - ${config-path}/internal/ops/rotation/**
            - "!$test"
          allow:
            - $gostd
            - cartd/gossip$
            - cartd/internal/ops/status$
        restore:
          list-mode: strict
          files:
            - ${config-path}/internal/ops/restore/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/checkout$
            - cartd/cart/checkout/postgres$
            - cartd/cart/checkout/sqlite$
            - cartd/cart/checkout/sqlledger$
            - cartd/cart/postgres$
            - cartd/cart/rules$
            - cartd/cart/spill$
            - cartd/cart/sqlite$
            - cartd/crdt$
            - cartd/internal/keyfile$
        demo:
          list-mode: strict
          files:
            - ${config-path}/internal/demo/*.go
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/checkout$
            - cartd/cart/checkout/sqlite$
            - cartd/cart/checkout/sqlledger$
            - cartd/cart/rules$
            - cartd/gossip$
            - cartd/gossip/replication$
            - cartd/internal/demo
            - cartd/internal/keyfile$
            - cartd/internal/node$
            - cartd/internal/cartload/checker$
            - cartd/web$
        demo-history:
          list-mode: strict
          files:
            - ${config-path}/internal/demo/history/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart/rules$
            - cartd/cart$
            - cartd/crdt$
            - cartd/gossip/replication$
        demo-load:
          list-mode: strict
          files:
            - ${config-path}/internal/demo/load/**
            - "!$test"
          allow:
            - $gostd
            - github.com/HdrHistogram/hdrhistogram-go
            - cartd/internal/cartload/checker$
        demo-network:
          list-mode: strict
          files:
            - ${config-path}/internal/demo/network/**
            - "!$test"
          allow:
            - $gostd
            - cartd/gossip$
        checkout:
          list-mode: strict
          files:
            - ${config-path}/cart/checkout/*.go
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/rules$
            - github.com/vmihailenco/msgpack/v5
        ledgers:
          list-mode: strict
          files:
            - ${config-path}/cart/checkout/*/*.go
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/checkout$
            - cartd/cart/checkout/sqlledger$
            - cartd/cart/postgres$
            - cartd/cart/rules$
            - cartd/cart/sqlite$
            - cartd/migrations$
            - github.com/jackc/pgx/v5
            - github.com/pressly/goose/v3
            - github.com/vmihailenco/msgpack/v5
            - modernc.org/sqlite
        identity:
          list-mode: strict
          files:
            - ${config-path}/internal/jwtauth/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart/rules$
            - cartd/internal/base/loopback$
            - cartd/internal/base/textfile$
            - github.com/MicahParks/jwkset
            - github.com/MicahParks/keyfunc/v3
            - github.com/golang-jwt/jwt/v5
        webhook:
          list-mode: strict
          files:
            - ${config-path}/internal/webhook/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart/checkout$
            - cartd/cart/checkout/sqlledger$
            - golang.org/x/time/rate
        customerkey:
          list-mode: strict
          files:
            - ${config-path}/internal/node/customerkey/**
            - "!$test"
          allow:
            - $gostd
            - cartd/cart$
            - cartd/cart/rules$
            - cartd/gossip/replication$
            - cartd/internal/keyfile$
            - cartd/internal/ops/status$
        cartload:
          list-mode: strict
          files:
            - ${config-path}/internal/cartload/**
            - "!$test"
          allow:
            - $gostd
            - cartd/api$
            - cartd/cart/rules$
            - cartd/internal/cartload
            - cartd/internal/cartload/driver$
            - cartd/internal/base/program$
            - cartd/internal/base/textfile$
            - cartd/internal/cartload/checker$
            - github.com/HdrHistogram/hdrhistogram-go
            - github.com/prometheus/procfs
            - golang.org/x/net/http/httpguts
            - golang.org/x/sync/errgroup
            - golang.org/x/term
        manual:
          list-mode: strict
          files:
            - ${config-path}/test/docs/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/program$
        accept:
          list-mode: strict
          files:
            - ${config-path}/internal/base/accept/**
            - "!$test"
          allow:
            - $gostd
        web:
          list-mode: strict
          files:
            - ${config-path}/web/**
            - "!$test"
          allow:
            - $gostd
            - cartd/internal/base/accept$
        elsewhere:
          list-mode: strict
          files:
            - $all
            - "!$test"
            - "!${config-path}/crdt/**"
            - "!${config-path}/cart/**"
            - "!${config-path}/api/**"
            - "!${config-path}/gossip/**"
            - "!${config-path}/internal/demo/**"
            - "!${config-path}/internal/cartload/driver/**"
            - "!${config-path}/internal/node/*.go"
            - "!${config-path}/internal/ops/status/**"
            - "!${config-path}/internal/node/metrics/**"
            - "!${config-path}/internal/node/tracing/**"
            - "!${config-path}/internal/node/reload/**"
            - "!${config-path}/internal/keyfile/**"
            - "!${config-path}/internal/ops/rotation/**"
            - "!${config-path}/internal/ops/restore/**"
            - "!${config-path}/internal/jwtauth/**"
            - "!${config-path}/internal/webhook/**"
            - "!${config-path}/internal/node/customerkey/**"
            - "!${config-path}/internal/base/offheap/**"
            - "!${config-path}/internal/cartload/**"
            - "!${config-path}/test/docs/**"
            - "!${config-path}/internal/base/accept/**"
            - "!${config-path}/web/**"
            - "!${config-path}/internal/base/pack/**"
            - "!${config-path}/internal/testutil/pgtest/**"
            - "!${config-path}/internal/base/program/**"
            - "!${config-path}/internal/catalog/**"
            - "!${config-path}/internal/base/textfile/**"
            - "!${config-path}/internal/cartload/checker/**"
            - "!${config-path}/cmd/**"
          allow:
            - $gostd
        # Tests may start the whole of cartd, but not bring libraries of their own choice.
        test:
          list-mode: strict
          files:
            - $test
            - "!${config-path}/crdt/**"
            - "!${config-path}/cart/storetest/**"
            - "!${config-path}/gossip/**"
            - "!${config-path}/cmd/**"
          allow:
            - $gostd
            - golang.org/x/net/http2
            - cartd
            - go/ # of the standard library, which go.… hides from $gostd
            - github.com/cespare/xxhash/v2
            - github.com/getkin/kin-openapi
            - github.com/golang-jwt/jwt/v5
            - github.com/HdrHistogram/hdrhistogram-go
            - github.com/MicahParks/jwkset
            - github.com/prometheus/procfs
            - github.com/standard-webhooks/standard-webhooks
            - github.com/go-chi/chi/v5
            - github.com/jackc/pgx/v5
            - github.com/pressly/goose/v3
            - github.com/prometheus/client_golang
            - github.com/vmihailenco/msgpack/v5
            - go.opentelemetry.io/otel
            - go.uber.org/goleak
            - golang.org/x/text
            - modernc.org/sqlite
            - pgregory.net/rapid
    errcheck:
      exclude-functions:
        # They cannot fail.
        - (*github.com/cespare/xxhash/v2.Digest).Write
        - (*github.com/cespare/xxhash/v2.Digest).WriteString
        # The client has gone, and there is nobody else to tell.
        - (net/http.ResponseWriter).Write
        # What these report has been reported before: by the read, by Rows.Err, by the failed statement.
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
      # The default, without the rewrites that only another taste would ask for.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1008]
    usetesting:
      os-temp-dir: true

  exclusions:
    generated: strict
    rules:
      # A command line has nowhere to report that its terminal is gone.
      - path: ^(cmd|internal/(status|restore))/
        source: fmt\.Fprint
        linters: [errcheck]
      # A test that tears down what it started has nothing to do about it.
      - path: _test\.go$
        source: \.(Close|Kill|Wait)\(\)$|os\.Remove(All)?\(
        linters: [errcheck]
      # The responses of a fake transport, which nobody has sent.
      - path: ^internal/cartload/replay/client_test\.go$
        linters: [bodyclose]
      # The error is in the interface, for those commands that can fail.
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
