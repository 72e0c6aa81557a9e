# Everything a person or CI runs here. `make help` lists it.

SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

# CI has a new checkout each time: there Cargo's folder is kept in the cache.
ifdef CI
export CARGO_TARGET_DIR ?= $(HOME)/.cache/althing/target
endif
BIN := $(or $(CARGO_TARGET_DIR),target)/debug
SAMPLE ?= deploy/samples/four-agencies

.PHONY: help up down status doctor test test-peers conformance e2e cluster cluster-down bench sim year torture fuzz dist fmt clippy deny audit docs

help: ## This list
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9-]+):.*## (.*)/  make \1\t\2/' | expand -t 20

up: ## Build and start the sample consortium on this machine
	@scripts/setup.sh build
	@echo; echo '=== building althing and althing-node'
	@scripts/build.py -p althing-cli -p althing-node
	@# Nodes that run a program which has been replaced since are stopped, so that the new one starts.
	@if [ -n "$$(find /proc/[0-9]*/exe -maxdepth 0 -lname "$$(realpath $(BIN))/althing-node (deleted)" 2>/dev/null)" ]; then $(BIN)/althing down; fi
	@$(BIN)/althing up -f $(SAMPLE)

down: ## Stop it; keys and ledgers stay
	@if [ -x $(BIN)/althing ]; then $(BIN)/althing down; else echo 'nothing was built here, so nothing runs'; fi

status: ## Nodes, groups and heights of what runs
	@$(BIN)/althing status

doctor: ## What is wrong with what runs, why, and what to do
	@$(BIN)/althing doctor

test: ## What guards the product; everything CI runs
	@scripts/test.sh

test-peers: ## What guards against changes of others: TLS peers, the Helm before, the GitOps controller; before a release
	@scripts/peers.sh all

conformance: ## Ethereum's tools on idle groups, and OpenZeppelin's own tests; not in CI; PART=tools|openzeppelin
	@scripts/conformance.sh $(PART)

e2e: ## The end-to-end cases; CASE=name runs those with that in their name, KIND=local|install|cluster those of a kind
	@scripts/e2e.sh $(KIND) $(CASE)

cluster: ## A Kubernetes cluster on this machine, with the project's images; needs root
	@[ "$$(id -u)" -eq 0 ] || { echo 'a cluster needs root: sudo --preserve-env=HOME,PATH make cluster' >&2; exit 1; }
	@scripts/setup.sh build cluster
	@scripts/images.sh
	@$(BIN)/althing-cluster up
	@$(BIN)/althing-cluster load
	@echo; echo 'For kubectl and this cluster, in a shell of root:'
	@echo "export KUBECONFIG=$$($(BIN)/althing-cluster kubeconfig) PATH=$(or $(ALTHING_CACHE),$(HOME)/.cache/althing)/cluster/bin:\$$PATH"

cluster-down: ## Stop it; nothing of it stays
	@if [ -x $(BIN)/althing-cluster ]; then $(BIN)/althing-cluster down; else echo 'nothing was built here, so nothing runs'; fi

bench: ## The figures of bench/README.md, each with its command; PART=throughput|latency|idle|memory|restart|editions|crypto|peers|gas|attacks|scale
	@scripts/bench.sh $(or $(PART),all) $(BENCH_ARGS)

dist: ## Programs for machines without a tool chain, images, charts, checksums and SBOM, in dist/
	@scripts/dist.sh

sim: ## The consensus simulator over many seeds; SEEDS=20000
	@scripts/setup.sh build
	@cargo build --workspace --bins
	@$(BIN)/althing-sim --seeds 0..$(or $(SEEDS),20000)

year: ## Mistakes, outages and restores on four machines for MINUTES=60; SEED=1
	@ALTHING_YEAR_MINUTES=$(or $(MINUTES),60) ALTHING_YEAR_SEED=$(or $(SEED),1) ALTHING_PATIENCE=9000 scripts/e2e.sh cluster a_random_year

torture: ## 50 rounds of kill -9 of random nodes under load; ROUNDS=50
	@scripts/setup.sh build
	@cargo build --workspace --bins
	@ALTHING_TORTURE_ROUNDS=$(or $(ROUNDS),50) cargo test --workspace --test local -- --nocapture \
		kills_lose_no_acknowledged_transaction

fuzz: ## Random bytes for every decoder of outside bytes, SECONDS=60 each (0: no limit) and RUNS=N inputs at most; DECODER=name for one
	@scripts/fuzz.sh $(or $(SECONDS),60) $(DECODER)

fmt: ## Formatting is as rustfmt wants it
	@cargo fmt --all --check

clippy: ## Lints, as errors
	@scripts/setup.sh build
	@cargo clippy --workspace --all-targets -- -D warnings

docs: ## The documentation of every crate, broken links as errors
	@scripts/setup.sh build
	@RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps

deny: ## Licences, banned crates and sources of dependencies
	@scripts/setup.sh checks
	@scripts/supply_chain.sh deny

audit: ## Known vulnerabilities of dependencies
	@scripts/setup.sh checks
	@scripts/supply_chain.sh audit
