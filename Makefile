# What one can do here. "make" alone lists it.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.ONESHELL:
.DELETE_ON_ERROR:
.DEFAULT_GOAL := help
MAKEFLAGS += --warn-undefined-variables --no-builtin-rules

# How long each fuzz target runs with "make fuzz".
FUZZ_TIME ?= 5m
# Flags for compat (kill-leader), differential and bench, as in: make bench ARGS="--clients 64"
ARGS ?=
# The commit that "make repeat" compares with, and how often it runs each test.
BASE ?= HEAD
COUNT ?= 100

.PHONY: help
help: ## list the targets
	@grep -hE '^[a-z]+: .*##' $(MAKEFILE_LIST) | sed -E 's/^([a-z]+): .*## (.*)/  make \1\t\2/' | expand -t 24

.PHONY: build
build: ## build bin/coordd, static and reproducible
	CGO_ENABLED=0 go build -trimpath -o bin/coordd ./cmd/coordd

.PHONY: release
release: ## build programs for all systems, and packages, into dist/
	deploy/release

.PHONY: packages
packages: ## install the packages and the container image, as root on Debian
	.ci/run os-packages

.PHONY: changed
changed: ## check the packages and pages that differ from main, and print the areas for them
	.ci/run changed $(ARGS)

.PHONY: test
test: ## run the quick tests, which need only Go
	go test ./...

.PHONY: integration
integration: ## also run the slow tests, and those that start processes or need other programs
	COORDD_TEST_ALL_CASES=1 go test -tags integration -timeout 30m ./...

.PHONY: repeat
repeat: ## run the tests that are new or changed since BASE (HEAD), COUNT (100) times
	go run ./internal/testkit/repeat -base $(BASE) -count $(COUNT) -- $(ARGS)

.PHONY: race
race: ## run the short tests under the race detector
	GORACE=atexit_sleep_ms=0 go test -race -short ./...

.PHONY: fuzz
fuzz: ## run every fuzz target for FUZZ_TIME (5m)
	FUZZ_TIME=$(FUZZ_TIME) .ci/fuzz

.PHONY: soak
soak: ## run the property tests with new examples, many of them: ARGS="-rapid.checks=20000"
	COORDD_TEST_ALL_CASES=1 go test -timeout 60m $$(grep -rl --include='*_test.go' internal/testkit/rapidseed . | xargs -n1 dirname | grep -v rapidseed | sort -u) -rapid.seed=0 $(or $(ARGS),-rapid.checks=3000)

.PHONY: lint
lint: ## vet, gofmt, the rules of internal/tidy, and linters on new code
	.ci/run vet format tidy linters modules

.PHONY: compat
compat: ## run foreign Redis lock clients against three nodes, then while leaders are killed
	$(MAKE) -C test/compat clients
	$(MAKE) -C test/compat kill-leader ARGUMENTS="$(ARGS)"

.PHONY: console
console: ## run the tests of the console in Chromium
	.ci/run console

.PHONY: guard
guard: ## run late holders against guards on real databases
	go test -C test/guard ./...
	go run -C test/guard . scenarios
	go run -C test/guard . campaign --short
	go run -C test/guard . campaign --omissions
	go run -C test/guard . crash $(ARGS)

.PHONY: sim
sim: ## play whole clusters through seeds, as in: make sim ARGS="--seeds 10000"
	go run ./test/jepsen-lite/sim $(ARGS)

.PHONY: spec
spec: ## search the model of leases and tokens with spin
	go test -count=1 -v ./spec -search

.PHONY: differential
differential: ## compare random command sequences byte for byte with redis-server
	go run -C test/compat . differential $(ARGS)

.PHONY: upgrade
upgrade: ## upgrade from each release, roll back and finalize, under load
	go run -C test/compat . upgrade $(ARGS)

.PHONY: wipe
wipe: ## wipe each node in turn under load; the cluster replaces it by itself
	go run -C test/compat . wipe

.PHONY: openapi
openapi: ## hold the HTTP API against its OpenAPI document
	go run -C test/compat . openapi

.PHONY: load
load: ## put loads on three nodes and judge what that does to others, as in: make load ARGS="--loads incr"
	go run ./test/load $(ARGS)

.PHONY: jepsen
jepsen: ## run real processes while links are cut and processes are killed, and judge; about 20 minutes
	go run ./test/jepsen-lite suite pr $(ARGS)

.PHONY: mutants
mutants: ## plant bugs one after the other, and demand that each is found
	go run ./test/jepsen-lite mutants $(ARGS)

.PHONY: rules
rules: ## take out each rule against a safety case, and demand that its test fails: make rules ARGS="--only S7"
	go run ./test/rules $(ARGS)

.PHONY: pages
pages: ## type the commands of every documentation page, and compare what happens
	go run ./test/pages $(ARGS)

.PHONY: guarantees
guarantees: ## check the guarantees: the tests, every kind of fault, and guards on real databases
	COORDD_TEST_ALL_CASES=1 go test ./...
	go run ./test/jepsen-lite suite pr
	go run -C test/guard . scenarios

.PHONY: reference
reference: ## generate the reference pages of settings, commands, metrics, errors, routes and limits
	go test -vet=off -count=1 -run '^TestReferenceOf' ./cmd/coordd/internal/serve ./transport/resp \
		./cmd/coordd/internal/movecmd ./cmd/coordd/internal/move/proxy \
		./transport/httpapi/internal/rest ./test/pages -rewrite-pages
	go test -vet=off -count=1 ./test/limits -update

.PHONY: workers
workers: ## twenty worker processes share a pool while they and the leader are killed
	go run ./test/jepsen-lite pools $(ARGS)

.PHONY: bench
bench: ## measure acquire and release beside raft alone and beside Redlock
	go run -C bench . $(ARGS)

.PHONY: dev
dev: ## start three nodes in one process on loopback
	go run ./cmd/coordd dev

.PHONY: embedded
embedded: ## run three copies of a program that embeds a node, and kill each in turn
	go test -count=1 -v -tags integration -run TestExample ./embedded

.PHONY: pools
pools: ## run the programs that share work out among workers
	go run -C examples/sharded-counter .
	go run -C examples/sticky-proxy .
