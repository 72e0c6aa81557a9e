# Everything a person or CI runs here. `make help` lists it.

SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

# CI has a new checkout each time: there Cargo's folder is kept in the cache.
ifdef CI
export CARGO_TARGET_DIR ?= $(HOME)/.cache/althing/target
endif
BIN := $(or $(CARGO_TARGET_DIR),target)/debug
SAMPLE ?= deploy/samples/quickstart

.PHONY: help up down demo test test-e2e test-full conformance e2e cluster cluster-down bench screenshot chart sim programs year soak torture record fuzz dist test-release fmt clippy deny audit docs book

help: ## List the targets
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9-]+):.*## (.*)/  make \1\t\2/' | expand -t 20
	@echo; echo 'Parts of make test-full, each at most 20 minutes once everything is compiled:'
	@scripts/test.sh parts | sed 's/^/  /'

up: ## Build and start a sample consortium on this machine; SAMPLE=deploy/samples/quickstart
	@scripts/setup.sh build
	@if grep -rqs '^kind: Bridge' $(SAMPLE); then scripts/setup.sh bridge; fi
	@echo; echo '=== building althing, althing-node, althing-bridge and althing-signer; the first build takes several minutes'
	@# A node that moves out of MongoDB still needs the driver. Its manifests then name only the address of that database.
	@cargo build --locked -p althing-local -p althing-node -p althing-bridge -p althing-signer \
		$$(if grep -rqsE '^[^#]*(engine"?: *.?MongoDB|mongodb://)' $(SAMPLE); then echo --features mongodb; fi)
	@$(BIN)/althing up -f $(SAMPLE) --canary-seconds 3

down: ## Stop the sample consortium; keys and ledgers are kept
	@if [ -x $(BIN)/althing ]; then $(BIN)/althing down; else echo 'nothing was built here, so nothing runs'; fi

demo: ## Build and run the example application until Ctrl-C; needs Node.js
	@scripts/setup.sh build demo
	@echo; echo '=== building althing and althing-node; the first build takes several minutes'
	@cargo build --locked -p althing-local -p althing-node
	@PATH="$(abspath $(BIN)):$$PATH" examples/shipment/demo.sh

test: ## Run the lints and the tests that need only what `make up` needs
	@scripts/test.sh test

test-e2e: ## Run the short tests with third-party programs and a cluster; needs root, Go and Node.js
	@scripts/test.sh test-e2e

test-full: ## Run all tests; PART=name runs one of the parts below; needs root
	@scripts/test.sh test-full $(PART)

conformance: ## Run Ethereum's tools on idle groups, and OpenZeppelin's own tests; not in CI; PART=tools|openzeppelin
	@scripts/check/conformance.sh $(PART)

e2e: ## Run chosen end-to-end cases; CASE=text filters by name, KIND=local|install|cluster by kind
	@scripts/e2e.sh $(or $(KIND),all) $(CASE)

cluster: ## Start a Kubernetes cluster on this machine, with the project's images; needs root
	@[ "$$(id -u)" -eq 0 ] || { echo 'a cluster needs root: sudo --preserve-env=HOME,PATH make cluster' >&2; exit 1; }
	@scripts/setup.sh build cluster
	@scripts/release/images.sh
	@$(BIN)/althing-cluster up
	@$(BIN)/althing-cluster load
	@echo; echo 'For kubectl and this cluster, in a shell of root:'
	@echo "export KUBECONFIG=$$($(BIN)/althing-cluster kubeconfig) PATH=$(or $(ALTHING_CACHE),$(HOME)/.cache/althing)/cluster/bin:\$$PATH"

cluster-down: ## Stop that cluster and delete its data
	@if [ -x $(BIN)/althing-cluster ]; then $(BIN)/althing-cluster down; else echo 'nothing was built here, so nothing runs'; fi

bench: ## Run the benchmarks of bench/README.md; PART=throughput|compare (with BASE=commit)|sealers|latency|idle|memory|disk|restart|peers|gas|select|parallel|attacks|wan|stores|scale|pauses
	@scripts/bench.sh $(or $(PART),all) $(BENCH_ARGS)

screenshot: ## Take the pictures of the web console from the samples; their ports must be free
	@scripts/setup.sh build browser npm demo
	@cargo build --locked -p althing-local -p althing-node
	@scripts/docs/screenshot.sh $(BIN)

chart: ## Run the benchmark `peers`, and draw the chart in bench/README.md from its output
	@scripts/bench.sh peers $(BENCH_ARGS) | scripts/docs/chart.py

dist: ## Build release binaries, images, charts, checksums and SBOM, in dist/
	@scripts/release/dist.sh

test-release: ## Run the tutorials from the files in dist/, in a clean Debian and on a cluster; needs root
	@scripts/release/test.sh $(CASE)

soak: ## Run the images in dist/ under load and faults, with all features in use; MINUTES=60, SEED=1; needs root
	@scripts/release/soak.sh $(or $(MINUTES),60) $(or $(SEED),1)

sim: ## Run the simulator with new seeds; MINUTES=10
	@scripts/setup.sh build
	@cargo run --package althing-sim -- --seconds $$((60 * $(or $(MINUTES),10)))

programs: ## Check execution on newly generated programs; MINUTES=10
	@scripts/setup.sh build
	@cargo run --package althing-program-generator -- --seconds $$((60 * $(or $(MINUTES),10)))

year: ## Run random mistakes, outages and restores on four machines; MINUTES=60, SEED=1
	@ALTHING_YEAR_MINUTES=$(or $(MINUTES),60) ALTHING_YEAR_SEED=$(or $(SEED),1) ALTHING_PATIENCE=9000 scripts/e2e.sh cluster a_random_year

torture: ## Kill random nodes with SIGKILL under load; ROUNDS=50
	@scripts/setup.sh build
	@cargo build --workspace --bins
	@ALTHING_TORTURE_ROUNDS=$(or $(ROUNDS),50) cargo test --workspace --test local -- --nocapture \
		kills_lose_no_acknowledged_transaction

record: ## Record the ledgers, backups and frames of a new format or peer protocol, in node/tests/recorded
	@scripts/setup.sh build
	@# A run fails for each recording that exists already, and that must not keep the other edition from being recorded.
	@export ALTHING_RECORD=1; code=0; \
		cargo test --package althing-node --test it -- suite::recorded:: recorder:: || code=$$?; \
		ALTHING_TEST_EDITION=sm cargo test --package althing-node --test it -- suite::recorded:: || code=$$?; \
		exit $$code

fuzz: ## Fuzz every decoder of untrusted input, SECONDS=60 each (0: no limit) and RUNS=N inputs at most; DECODER=name for one
	@scripts/check/fuzz.sh $(or $(SECONDS),60) $(DECODER)

fmt: ## Check the formatting
	@cargo fmt --all --check

clippy: ## Run the lints; warnings are errors
	@scripts/setup.sh build
	@cargo clippy --workspace --all-targets -- -D warnings

docs: ## Build the documentation of every crate; broken links are errors
	@scripts/setup.sh build
	@RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps

book: ## Build docs/ as a book with search, in target/book
	@scripts/docs/build.sh
	@echo 'Open target/book/index.html in a browser.'

deny: ## Check licences, banned crates and sources of dependencies
	@scripts/check/supply_chain.sh deny

audit: ## Check dependencies for known vulnerabilities
	@scripts/check/supply_chain.sh audit
