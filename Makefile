# Everything a developer runs, as a target. `make` alone lists them.

BENCH    ?= .
COUNT    ?= 1
FUZZTIME ?= 10s
PACKAGES ?= ./...
SEEDS    ?= 1000
SEED     ?=
ROUNDS   ?= 3
NEMESIS  ?=
ONLY     ?=
CARTS    ?= 1000000
ARCHS    ?= amd64 arm64
DIST     := dist

SHARED_DIR ?= ../shared

GO      := go
LINTER  := $(GO) tool -modfile=.ci/lint/go.mod golangci-lint
comma   := ,
SOURCES := find . -name '*.go' -not -path './.git/*' -not -path '*/node_modules/*' -type f

.DEFAULT_GOAL := help
.PHONY: help build module module-check dist run test race fuzz fuzz-smoke bench peers-check bench-service bench-peers bench-checkout bench-size bench-long bench-flood bench-narrow bench-regions bench-old streams endure soak sim chaos chaos-region logins linearizable ledger-faults handbook compat released upgrade lint fmt fmt-check generate generate-check vendor web-check openapi-check client-types client-check check clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-15s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))
	@printf '\nVariables: PACKAGES=%s BENCH=%s COUNT=%s FUZZTIME=%s SEEDS=%s ROUNDS=%s\n' '$(PACKAGES)' '$(BENCH)' '$(COUNT)' '$(FUZZTIME)' '$(SEEDS)' '$(ROUNDS)'

# As docs/performance.md has it for a node, under "Processors".
bench-service bench-peers bench-checkout bench-size bench-long bench-flood bench-regions: export GODEBUG := schedtrace=2147483647

build: ## build bin/cartd and bin/cartload, static programs
	@mkdir -p bin
	@CGO_ENABLED=0 $(GO) build -trimpath -o bin/ ./cmd/cartd ./cmd/cartload

module: ## tag HEAD as a release that go install finds: MODULE=example.com/shop/cartd VERSION=v0.1.0
	@deploy/package/module '$(MODULE)' '$(VERSION)'

module-check: ## release a copy of the sources, install cartd from there, and import its packages
	@$(GO) test -C deploy/package -count=1 .

dist: ## write archives, packages and an image for ARCHS to DIST: VERSION=v0.1.0, and SIGN_KEY=FILE to sign their sums (Linux)
	@deploy/package/dist '$(VERSION)' '$(DIST)' $(ARCHS)

run: ## run a node in development mode on 127.0.0.1:8080
	@$(GO) run ./cmd/cartd serve --dev

test: ## run the tests of PACKAGES
	@$(GO) test $(PACKAGES)

race: ## run the tests of PACKAGES under the race detector, but those of other processes (needs a C compiler)
	@CGO_ENABLED=1 $(GO) test -race -short $(PACKAGES)

fuzz: ## run every fuzz target of PACKAGES for FUZZTIME each
	@list=$$($(GO) test -list '^Fuzz' $(PACKAGES)) || { printf '%s\n' "$$list"; exit 1; }; \
	printf '%s\n' "$$list" | \
	awk '/^Fuzz/ { name[++n] = $$1 } /^ok/ { for (i = 1; i <= n; i++) print $$2, name[i]; n = 0 }' | \
	while read -r package target; do \
		echo "$$package $$target"; \
		$(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) "$$package" </dev/null || exit 1; \
	done

# A count, not a time: a target that the clock stops in the middle of an input is reported as failed.
fuzz-smoke: ## run every fuzz target on 2,000 mutations of its seeds, unguided, which spares compiling everything once more
	@work=$$(mktemp -d); trap 'rm -rf "$$work"' EXIT; \
	for package in $$($(SOURCES) | xargs grep -l '^func Fuzz' | xargs -n 1 dirname | sort -u); do \
		$(GO) test -c -o "$$work/test" "$$package" || exit 1; \
		for target in $$("$$work/test" -test.list '^Fuzz'); do \
			echo "$$package $$target"; \
			(cd "$$package" && "$$work/test" -test.run '^$$' -test.fuzz "^$$target\$$" -test.fuzztime 2000x -test.fuzzcachedir "$$work") || exit 1; \
		done; \
	done

bench: ## run the benchmarks BENCH of PACKAGES, COUNT times
	@$(GO) test -run '^$$' -bench '$(BENCH)' -benchmem -count $(COUNT) $(PACKAGES)

bench-service: DURATION ?= 3s
bench-service: ## what the service aims at, against what it reaches, in ROUNDS rounds of DURATION (3s) a measurement; ONLY=read,add,limits,jwt,merge,erasure,regions,growth,healing (Linux, PostgreSQL, root for healing)
	@$(GO) test -run '^$$' -bench '^BenchmarkService$$/^($(or $(subst $(comma),|,$(ONLY)),.*))$$' -benchtime 1x -timeout 2h ./cmd/cartd -bench.rounds $(ROUNDS) -bench.duration $(DURATION)

bench-peers: DURATION ?= 3s
bench-peers: ## cartd beside services on Redis and on PostgreSQL, in ROUNDS rounds with DURATION (3s) of adds (Linux, Redis, PostgreSQL)
	@$(GO) test -run '^TestPeers' -bench '^BenchmarkPeers$$' -benchtime 1x -timeout 1h ./cmd/cartd -bench.peers -bench.rounds $(ROUNDS) -bench.duration $(DURATION)

peers-check: ## test that those services answer as cartd does (Linux, Redis, PostgreSQL)
	@$(GO) test ./cmd/cartd -run '^TestPeers' -count=1 -bench.peers

bench-checkout: ## what checkout aims at, against what it reaches, in ROUNDS rounds; ONLY=trips,rate,latency,webhooks,adds (Linux, PostgreSQL, git history)
	@$(GO) test -run '^$$' -bench '^BenchmarkCheckout$$/^($(or $(subst $(comma),|,$(ONLY)),.*))$$' -benchtime 1x -timeout 1h ./cmd/cartd -bench.rounds $(ROUNDS)

bench-size: ROUNDS = 9
bench-size: DURATION ?= 3s
bench-size: ## a node with CARTS (1000000) resting carts, in ROUNDS (9) rounds, and how soon one wakes (Linux)
	@$(GO) test -run '^$$' -bench '^BenchmarkWake$$' -benchtime 20000x ./cart
	@$(GO) test -run '^$$' -bench '^BenchmarkSize$$' -benchtime 1x -timeout 1h ./cmd/cartd -bench.rounds $(ROUNDS) -bench.duration $(DURATION) -bench.carts $(CARTS)

bench-long: DURATION ?= 3s
bench-long: ## adds to carts of 1,000 lines against adds to carts of five (Linux)
	@$(GO) test -run '^$$' -bench '^BenchmarkLongCarts$$' -benchtime 1x -timeout 1h ./cmd/cartd -bench.rounds $(ROUNDS) -bench.duration $(DURATION)

bench-flood: ROUNDS = 12
bench-flood: DURATION ?= 2s
bench-flood: ## what shoppers notice while others flood the node, never read, or make carts, in ROUNDS (12) rounds of DURATION (2s) without and with them (Linux)
	@$(GO) test -run '^$$' -bench '^BenchmarkFlood$$' -benchtime 1x -timeout 1h ./cmd/cartd -bench.rounds $(ROUNDS) -bench.duration $(DURATION)

bench-narrow: ## a third region joins two with 10,000 carts over 2 Mbit/s and 100 ms (PostgreSQL)
	@$(GO) test -run '^$$' -bench '^BenchmarkNarrowWay$$' -benchtime 1x -timeout 1h ./cmd/cartd -bench.rounds 1

bench-regions: DURATION ?= 15s
bench-regions: ## adds with Cart-Durability: regions=2, at 200/s and 40 ms one way, in ROUNDS rounds of DURATION (15s) (Linux, PostgreSQL)
	@$(GO) test -run '^$$' -bench '^BenchmarkTwoRegions$$' -benchtime 1x ./cmd/cartd -bench.rounds $(ROUNDS) -bench.duration $(DURATION)

bench-old: ROUNDS = 1000
bench-old: ## a cart that lived through 2,000 restarts against a fresh one, ROUNDS (1000, at most 2000) requests of each kind by turns (PostgreSQL, nginx)
	@$(GO) test -run '^$$' -bench '^BenchmarkOldCart$$' -benchtime $(ROUNDS)x -timeout 1h ./cmd/cartd -upgrade

streams: ## memory of a node with 10,000 idle streams of events, and with 5,000 slow connections (Linux)
	@$(GO) test ./cmd/cartd -run '^Test(IdleStreams|SlowConnections)$$' -count=1 -v

endure: DURATION ?= 1h
endure: ## run the demo with its load for DURATION (1h): it may not grow, and all that was acknowledged has to be found
	@$(GO) test ./cmd/cartd -run '^TestDemoEndures$$' -count=1 -v -timeout 24h -demo.time $(DURATION)

soak: DURATION ?= 30m
soak: ## three nodes, 200 shoppers and a restart every minute, with lifetimes of minutes, for DURATION (30m): nothing may grow; STORE=sqlite; LEAK=1 plants one (Linux, PostgreSQL)
	@$(GO) test ./cmd/cartd -run '^TestSoak$$' -count=1 -v -timeout 0 -soak.time $(DURATION) $(if $(STORE),-soak.store $(STORE)) $(if $(LEAK),-soak.leak)

sim: ## simulate a region under SEEDS seeds, or under one, with its trace: SEED=17
	@$(if $(SEED),SEED='$(SEED)',SEEDS='$(SEEDS)') $(GO) test ./test/sim -run '^TestSimulation$$' -count=1 -v -timeout 2h

chaos: DURATION ?= 15s
chaos: ## regions of hosts under one fault after another, or NEMESIS=kill,loss, for DURATION (15s) each; CARTD= tries another build, or the sources in a folder (Linux, root)
	@$(GO) test ./test/chaos -run '^TestChaos$$' -count=1 -v -timeout 1h \
		-chaos.nemesis '$(or $(NEMESIS),all)' -chaos.duration $(DURATION) $(if $(SEED),-chaos.seed $(SEED)) \
		$(if $(CARTD),-chaos.cartd $(abspath $(CARTD)))

chaos-region: ROUNDS = 20
chaos-region: ## a region is destroyed while shoppers write with regions=2, ROUNDS (20) times (Linux, root)
	@$(GO) test ./test/chaos -run '^TestRegionDestroyed$$' -count=1 -v -timeout 1h -chaos.destructions $(ROUNDS) $(if $(SEED),-chaos.seed $(SEED))

logins: ROUNDS = 10
logins: ## customers log in and are erased in regions that are cut off, and the merging node is killed at ROUNDS (10) moments (Linux, PostgreSQL)
	@$(GO) test ./cmd/cartd -run '^TestLogins' -count=1 -v -logins.kills $(ROUNDS)

linearizable: ## 10,000 checkouts at six nodes under kills and partitions (Linux, PostgreSQL)
	@$(GO) test ./cmd/cartd -run Linearizable -count=1 -v -timeout 1h -checkouts 10000

ledger-faults: ## kill a node at every statement of a sale and while it sends webhooks, and keep the ledger away for 30 s (Linux, PostgreSQL)
	@$(GO) test ./cmd/cartd -run '^Test(CheckoutCrashes|LedgerGone|WebhooksOutliveTheirSender)$$' -count=1 -v -ledger.full

handbook: ## do what the pages for operators say, as printed, with shoppers at work; ONLY=Backup/dump (bash, PostgreSQL)
	@$(GO) test ./cmd/cartd -run '^TestHandbook$(ONLY)' -count=1 -v -parallel 12 -timeout 30m -handbook

compat: ## compile a program that uses every name that a release exported, with its type (git history)
	@$(GO) test ./internal/testutil/released -count=1 -v -compat

released: ## hold this build to the data and answers of both releases in SHARED_DIR; .ci/accepted.txt has what may differ (git history, Python, PostgreSQL)
	@SHARED_DIR='$(SHARED_DIR)' .ci/released

upgrade: ## upgrade regions from each release and to a planted future one, and use an old cart; ONLY=Rolling or OldCart (git history, PostgreSQL, nginx)
	@$(GO) test ./cmd/cartd -run '^TestUpgrade$(ONLY)' -count=1 -v -timeout 30m -upgrade

lint: ## run the linters of .golangci.yml
	@$(LINTER) run ./...

fmt: ## format the sources (gofumpt, goimports)
	@$(LINTER) fmt ./...

fmt-check: ## fail when a source is not formatted, and show the difference
	@$(LINTER) fmt --diff ./...

generate: ## write the generated code anew
	@$(GO) generate ./...

generate-check: ## fail when the generated code was out of date
	@before=$$($(SOURCES) | LC_ALL=C sort | xargs cksum docs/configuration.md); \
	$(GO) generate ./... || exit 1; \
	after=$$($(SOURCES) | LC_ALL=C sort | xargs cksum docs/configuration.md); \
	if [ "$$before" != "$$after" ]; then \
		echo 'generated code was out of date; it has been written anew: review and commit it' >&2; exit 1; \
	fi

web/node_modules/.package-lock.json: web/package-lock.json
	@cd web && npm ci --ignore-scripts --no-audit --no-fund && touch node_modules/.package-lock.json

vendor: web/node_modules/.package-lock.json ## copy the libraries of the pages to where they are served from, as pinned in web/package.json (npm)
	@cd web && node vendor.js

web-check: web/node_modules/.package-lock.json ## check the types of the web UI, and that nobody has edited its libraries (npm)
	@cd web && node_modules/.bin/tsc
	@before=$$(cksum web/*/vendor/*); \
	$(MAKE) --no-print-directory vendor || exit 1; \
	if [ "$$before" != "$$(cksum web/*/vendor/*)" ]; then \
		echo 'the vendored libraries were not what `make vendor` writes; they are now: review and commit them' >&2; exit 1; \
	fi

.ci/openapi/node_modules/.package-lock.json: .ci/openapi/package-lock.json
	@cd .ci/openapi && npm ci --ignore-scripts --no-audit --no-fund && touch node_modules/.package-lock.json

openapi-check: .ci/openapi/node_modules/.package-lock.json ## lint api/openapi.yaml with Redocly, and compile its schemas with Ajv (npm)
	@node .ci/openapi/check.js api/openapi.yaml

clients/js/node_modules/.package-lock.json: clients/js/package-lock.json
	@cd clients/js && npm ci --ignore-scripts --no-audit --no-fund && touch node_modules/.package-lock.json

client-types: clients/js/node_modules/.package-lock.json ## write the types of the client for pages anew, from api/openapi.yaml (npm)
	@cd clients/js && npm run --silent generate

client-check: clients/js/node_modules/.package-lock.json ## check the client for pages: types, size, its package, and its queue against a real cartd (npm, Chromium)
	@cd clients/js && npm run --silent check

check: fmt-check lint generate-check test ## all that a change must pass: format, lint, generated code, tests

clean: ## remove what the other targets built
	@rm -rf bin dist
	@find . -name '*.prof' -type f -not -path './.git/*' -exec rm -f {} +
	@find . -name '*.test' -type f -not -path './.git/*' -exec rm -f {} +
