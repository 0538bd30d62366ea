# Start with `make demo` or `make test`. `make` lists all targets.

GO   ?= go
ARGS ?=

# Use the installed Go toolchain instead of downloading one.
export GOTOOLCHAIN ?= local
# Leave out the MessagePack codec of gin, which is unused and slow to compile.
export GOFLAGS += -tags=nomsgpack

.DEFAULT_GOAL := help
.PHONY: help demo build bin/shop bin/shopdev test test-slow test-all test-examples lint generate verify bench fuzz
.PHONY: sandbox rename release clean

help: ## List the commands
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

demo: ## Run the shop locally with simulators (ARGS=--fresh resets its data)
	@sh scripts/setup.sh demo
	@$(MAKE) --no-print-directory bin/shopdev
	@exec bin/shopdev demo $(ARGS)

sandbox: ## Run the shop against a Stripe test account (set STRIPE_SECRET_KEY and STRIPE_PUBLISHABLE_KEY)
	@sh scripts/setup.sh demo
	@$(MAKE) --no-print-directory bin/shopdev
	@exec bin/shopdev sandbox $(ARGS)

build: bin/shop bin/shopdev ## Build bin/shop (production) and bin/shopdev (with the demo, simulators and test tools)

bin/shop bin/shopdev:
	@[ -x $@ ] || echo "Building $@; the first time takes a few minutes."
	@$(GO) build -o $@ ./cmd/$(@F)

# The compiler, the linker and the tests are short-lived, so collecting garbage less often saves time.
test: export GOGC ?= 400
test: ## Run the fast tests
	@sh scripts/setup.sh test
	@$(MAKE) --no-print-directory build
	@GO='$(GO)' $(GO) run ./internal/dev/localpg/withpg -- sh scripts/test.sh fast

test-slow: ## Run the race detector, the tests tagged slow and a short torture run
	@sh scripts/setup.sh test-all
	@$(MAKE) --no-print-directory build
	@GO='$(GO)' $(GO) run ./internal/dev/localpg/withpg -- sh scripts/test.sh slow
	bin/shopdev torture --orders 100000 --kills 10000 --duration 45s --drain 5m --seed "$${TORTURE_SEED:-$$(date +%s)}"

test-all: test ## Run test, then test-slow
	@$(MAKE) --no-print-directory test-slow

test-examples: ## Test the examples with their brokers (ARGS=./brokers runs one and shows its steps)
	@sh scripts/setup.sh examples
	@$(MAKE) --no-print-directory build
	@GO='$(GO)' $(GO) run ./internal/dev/localpg/withpg -- sh scripts/test.sh examples $(ARGS)

lint: ## Run golangci-lint
	@lint="$$($(GO) -C tools tool -n golangci-lint)" && failed=0 && \
		for module in go.mod $$(find once examples -name go.mod); do \
			(cd $$(dirname $$module) && "$$lint" run) || failed=1; \
		done && exit $$failed

generate: ## Regenerate templates, the configuration reference and the list of the library's API
	$(GO) tool templ generate -log-level error -path templates
	$(GO) run ./cmd/shop config > docs/config.md
	$(GO) -C once run ./internal/listapi . onceriver > once/api.txt

verify: ## Check generated files, formatting, go.mod and that migrations are append-only
	@sh scripts/verify.sh

bench: ## Run the Go benchmarks
	$(GO) run ./internal/dev/localpg/withpg -- $(GO) test -run '^$$' -bench . -benchtime 2s ./...
	$(GO) run ./internal/dev/localpg/withpg -- $(GO) -C once test -run '^$$' -bench . -benchtime 2s ./...
	$(GO) run ./internal/dev/localpg/withpg -- $(GO) -C once/onceriver test -run '^$$' -bench . -benchtime 2s ./...

fuzz: ## Fuzz the request parsers for 30 seconds each
	$(GO) -C once test ./oncehttp -run '^$$' -fuzz FuzzParseKey -fuzztime 30s
	$(GO) -C once test ./oncehttp -run '^$$' -fuzz FuzzCanonicalBody -fuzztime 30s

rename: ## Give the modules a public path (MODULE=github.com/acme/shop)
	@GO='$(GO)' sh scripts/rename.sh "$$MODULE"

release: ## Prepare a release and print the Git commands that publish it (VERSION=v0.6.0; see CONTRIBUTING.md)
	@GO='$(GO)' sh scripts/release.sh "$$VERSION" "$$MODULE"

clean: ## Remove build output, keeping the demo's data
	rm -rf bin
