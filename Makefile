# Every target works from nothing and without a terminal. `make help` lists them.
SHELL       := bash
.SHELLFLAGS := -euo pipefail -c
MAKEFLAGS   += --no-print-directory

export PATH := $(PATH):/usr/local/go/bin
export HOME ?= /root
# Without paths of this folder in what is compiled, another clone finds it in the cache.
# Programs, tests and artefacts are compiled alike, so that each library is compiled once.
export GOFLAGS += -buildvcs=false -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED := 0

VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
COMMIT  := $(shell git rev-parse HEAD 2>/dev/null)
DATE    := $(shell TZ=UTC0 git log -1 --format=%cd --date=format-local:%Y-%m-%dT%H:%M:%SZ 2>/dev/null)
STAMP   := quorate.dev/quorate/internal/util/version
LDFLAGS := -s -w -X $(STAMP).Version=$(VERSION) -X $(STAMP).Commit=$(COMMIT) -X $(STAMP).Date=$(DATE)
QUORATE := bin/quorate

.DEFAULT_GOAL := help
.PHONY: help setup build artifacts image demo demo-down soak drill lint vulncheck bench bench-faults bench-lb bench-vip recordings versions release clean
.PHONY: install site pictures testsum test test-changed test-stale test-all test-release test-search test-downloads scenario scenarios unproven stale-warning

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

setup: ## install missing prerequisites for building, testing and labs (root, apt)
	@hack/setup.sh $(SETUP_FOR)

build: ## build bin/quorate, and bin/quorate-lb, which runs only on Linux
	@GOGC=400 go build -ldflags '$(LDFLAGS)' -o bin/ ./cmd/quorate
	@GOGC=400 GOOS=linux go build -ldflags '$(LDFLAGS)' -o bin/ ./cmd/quorate-lb

PREFIX ?= $(HOME)/.local
install: ## install quorate in PREFIX=~/.local, with the binaries for Linux hosts of both architectures
	@hack/install.sh '$(PREFIX)' '$(LDFLAGS)'

# The unit tests use the version of the quick scenarios, even if the demo has left parts of a newer one in the store.
export QUORATE_TEST_KUBERNETES ?= v1.34.3
artifacts: build ## fetch Kubernetes, etcd and the rest: prebuilt if available, otherwise built from Go modules (once)
	@$(QUORATE) artifacts build --kubernetes-version $(QUORATE_TEST_KUBERNETES) --test-image --skip-metrics-server >/dev/null
	@go run ./hack/testbinaries

image: build ## build the lab hosts' file system (2 minutes the first time, then cached)
	@hack/image.sh $(QUORATE)

demo: ## create a cluster of CONTROL_PLANES=3 and WORKERS=2 on this machine; PREBUILT=1 uses bin/ as it is, and needs no Go
ifdef PREBUILT
	@hack/setup.sh prebuilt
else
	@hack/setup.sh demo
	@echo "demo: compiling quorate; the first time, this takes a minute or two"
	@$(MAKE) build
endif
	@hack/demo.sh $(QUORATE)

demo-down: ## remove the demo; the artifact store and the lab image are kept
	@hack/demo-down.sh $(QUORATE)

# A missing tool is a failure, not a skip. Only test-stale, which may choose any scenario, skips it.
TEST := QUORATE_TEST_STRICT=1 bin/testsum
# Lint has run go vet. Many unit tests wait, so several run at once. A higher GOGC speeds up the linker and the tests that compute.
UNIT := hack/lint.sh 'GOGC=400 go test -json -vet=off -p 4 -parallel 8 ./...'
E2E  := go test -tags lab -count=1 -timeout 0 ./test/e2e
PART := $(if $(SHARD),-shard $(SHARD))
RESUME := -resume
LISTING := sed -n 's/^e2e: //p; /_test.go:/p'
# The long suites use quorate's default version of Kubernetes, the others the one that is quickest to get.
test-all test-changed test-stale test-release unproven stale-warning: export QUORATE_E2E_KUBERNETES ?= default

testsum:
	@go build -o bin/ ./hack/testsum

# Debian has no micromamba. Without it, make test skips the tests that need a binary from conda-forge; the longer suites fail.
test: export QUORATE_TEST_CONDA := optional
test: SETUP_FOR := quick
test: setup artifacts testsum ## lint, unit tests and the quick scenarios; all set-up included
	@$(TEST) $(UNIT) '$(E2E) -json -select quick'

test-changed: setup artifacts testsum ## the scenarios that exercise the files changed since SINCE=main, of TIER=release
	@$(TEST) '$(E2E) -json -record -resume -select "$(or $(TIER),release)" -changed-since $(or $(SINCE),main) $(PART)'

test-stale: setup artifacts testsum ## the scenarios that have gone longest without a pass, for about MINUTES=30
	@bin/testsum '$(E2E) -json -record -select release -stalest $(or $(MINUTES),30)m'

test-all: setup artifacts testsum ## lint, unit tests and the lives of six kinds of cluster; resumes; SHARD=1/4 runs a part
	@$(TEST) $(UNIT) '$(E2E) -json -record -resume -select all $(PART)'

test-release: setup artifacts testsum ## make test-all, all combinations, crash trials, drills and fuzzing; resumes unless RESUME= is given; shards likewise
	@$(TEST) $(UNIT) '$(E2E) -json -record $(RESUME) -select release $(PART)'

test-search: ## kills, drills, the soak test and fuzzing in turn, with new seeds, for MINUTES=60; NAME="soak" selects some
	@hack/search.sh $(or $(MINUTES),60) $(or $(NAME),trials-sample drill-sample soak fuzz)

scenario: setup artifacts ## run the scenarios or tiers NAME="upgrade heal" with their full log
	@QUORATE_TEST_STRICT=1 $(E2E) -v -record -select '$(or $(NAME),$(error NAME is not set; make scenarios lists the names))'

scenarios: ## list the scenarios with their tier, budget and last pass; SINCE=main lists those that exercise the changes
	@$(E2E) -v -dry-run -select '$(or $(TIER),release benchmark)' $(if $(SINCE),-changed-since $(SINCE)) $(PART) | $(LISTING)

unproven: ## list the scenarios of TIER=release that lack a pass on the code that they exercise
	@$(E2E) -v -dry-run -resume -select '$(or $(TIER),release)' | $(LISTING)

stale-warning:
	@$(E2E) -v -dry-run -resume -select release | awk '/^e2e: .*cannot run here: / { name = $$2; sub(/.*cannot run here: /, ""); \
		print "note: " name " cannot run here: " $$0; next } /^e2e: / { if (++n <= 10) names = names " " $$2; else if (n == 11) names = names " ..." } \
		END { if (n) print "warning: " n " scenarios have not passed on this code:" names "\nnext: make test-release" }' >&2 || \
		echo "warning: could not check which scenarios have passed on this code" >&2

soak: setup artifacts ## change ten lab clusters, and restore each from its backups; SEED=N repeats a run, SEQUENCE=N selects one
	@QUORATE_TEST_STRICT=1 QUORATE_SEED=$(SEED) go test -tags "lab soak" -timeout 0 -count=1 -run '^TestSoak$$/^$(or $(SEQUENCE),.*)$$' -v ./test/e2e

drill: setup artifacts ## run all drills on a lab, then those with targets three times, and print a table of medians
	@$(E2E) -v -select 'bench-drill-all bench-drills'

test-downloads: build ## download the default version's binaries and images from the upstream sites, into an empty store
	@store=$$(mktemp -d); trap 'rm -rf "$$store"' EXIT; \
		XDG_CACHE_HOME=$$store $(QUORATE) artifacts build --source upstream --arch amd64,arm64; \
		XDG_CACHE_HOME=$$store $(QUORATE) artifacts verify

lint: ## gofmt, golangci-lint for all build tags, shellcheck, spelling, govulncheck
	@hack/lint.sh

vulncheck: ## govulncheck alone; unlike lint, this fails if it cannot query the database
	@hack/lint.sh vulncheck

bench: setup artifacts ## time everything that has a target; BENCH_RUNS=5 (more options: hack/bench.sh -h)
	@hack/bench.sh -quorate $(QUORATE)

bench-faults: setup artifacts ## measure the impact on clients when a control plane node becomes unreachable, hangs or loses power (more options: go run ./test/faults -h)
	@go run ./test/faults -quorate $(QUORATE) $(FAULTS)

bench-lb: build ## compare quorate-lb with nginx and haproxy; CHURN=2000000 opens that many connections instead
	@hack/bench-lb.sh bin/quorate-lb

bench-vip: setup build ## measure virtual IP failover time with quorate-lb and with keepalived; RUNS=5, SATURATE=10m
	@hack/bench-vip.sh bin/quorate-lb

RECORDED := adopt adopt-grow adopt-roll-refusals adopt-swap adopt-endpoint adopt-keepalived adopt-accidents accidents inspect kubeadm \
	kubespray-upgrade kubekey-upgrade units-adopt old-in-place doctor recover
recordings: setup artifacts ## record lab clusters again for the unit tests in test/replay; NAME="adopt" only those of some scenarios
ifndef NAME
	@go test -tags record -count=1 -timeout 0 -run '^TestRecord$$' ./test/replay
endif
	@QUORATE_TEST_STRICT=1 $(E2E) -v -record -recordings -select '$(or $(NAME),$(RECORDED))'
	@codes() { grep -oE '^exit .*|"check":"[^"]*"|^[0-9]+ stages?, .*' test/replay/testdata/commands/*.txt; }; live=$$(codes); \
		go test ./test/replay -run TestCommands -update; \
		diff <(echo "$$live") <(codes) || { echo "the replay differs from the lab in these results" >&2; exit 1; }

versions: ## update the Kubernetes and etcd version data: newest patches, removed feature gates, kinds and flags, components of a new minor version
	@hack/versions.sh

site: ## build the documentation site in bin/site (needs Node.js); SERVE=1 also serves it on this machine
	@hack/site/build.sh

pictures: setup artifacts ## regenerate the manual's screenshots; PICTURES=plan only that one
	@hack/pictures.sh $(or $(PICTURES),plan drill)

release: ## build dist/: binaries, deb, rpm, container image, SBOM, man pages, checksums signed with SIGNING_KEY=FILE; from a clean git tree
	@key=$${SIGNING_KEY:+$$(realpath "$${SIGNING_KEY/#\~/$$HOME}")}; cd hack/release && GOGC=400 go run . -repo ../.. -out ../../dist -key "$$key"
	@$(MAKE) stale-warning

clean: ## remove build output; the artifact store and the lab image are kept
	@rm -rf bin dist .site
