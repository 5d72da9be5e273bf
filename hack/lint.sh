#!/usr/bin/env bash
# Static checks of all sources, whatever their build tags.
# GOVULNDB names another vulnerability database for govulncheck; GOVULNDB=off skips that check.
set -euo pipefail
golangci_version=2.16.0
# Code up to this commit is held only to go vet, unused, and staticcheck without its style checks.
linted_since=73c32895
misspell=github.com/golangci/misspell/cmd/misspell@v0.8.0
govulncheck=golang.org/x/vuln/cmd/govulncheck@v1.11.0
[ "${1:-}" != vulncheck ] || exec go run "$govulncheck" ${GOVULNDB:+-db "$GOVULNDB"} ./cmd/...
failed=0
export GOGC=${GOGC:-400} # compiler and linters take a quarter less time
check() { # $1: name, the rest: a command that fails when something is wrong
	local out begun=$SECONDS
	if out=$("${@:2}" 2>&1); then
		echo "lint: $1: ok ($((SECONDS - begun)) s)"
	else
		echo "lint: $1:" && echo "${out:-it failed without output}" | sed 's/^/  /'
		failed=1
	fi
}

# silent fails when a command prints anything.
silent() {
	local out
	out=$("$@" 2>&1) && [ -z "$out" ] || { echo "$out"; return 1; }
}

# tagged prints "TAGS DIRECTORY" for every build constraint that names one of our own tags, that is,
# one that is not a platform. TAGS are those that the constraint wants set, or "-" for none.
tagged() {
	grep -r --include='*.go' '^//go:build ' cmd hack internal test |
		awk -v platforms="unix cgo ignore $(go tool dist list | tr '/\n' '  ')" '
		BEGIN { split(platforms, names, " "); for (i in names) platform[names[i]] = 1 }
		{
			dir = $1; sub(/\/[^\/]*\.go:.*/, "", dir)
			gsub(/[()&|]/, " ")
			tags = ""; ours = 0
			for (i = 2; i <= NF; i++) {
				tag = $i; negated = sub(/^!/, "", tag)
				if (tag in platform) continue
				ours = 1
				if (!negated) tags = tags (tags ? "," : "") tag
			}
			if (ours) print (tags ? tags : "-"), "./" dir
		}' | sort -u
}
constraints=$(tagged)
all_tags=$(cut -d' ' -f1 <<<"$constraints" | tr , '\n' | grep -vx -- - | sort -u | paste -sd,)

# golangci prints the path of golangci-lint. The first call installs it: from conda-forge if that is possible, or else from source.
golangci() {
	local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/quorate-test/golangci-lint-$golangci_version
	[ -x "$prefix/bin/golangci-lint" ] ||
		micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
			"golangci-lint=$golangci_version" >/dev/null 2>&1 ||
		GOBIN=$prefix/bin go install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$golangci_version" || return
	echo "$prefix/bin/golangci-lint"
}

# linters checks one module with all tags set. The second run only filters the cached results of the first differently.
linters() (
	git cat-file -e "$linted_since^{commit}" || { echo "the history lacks $linted_since; next: git fetch --unshallow"; return 1; }
	run=("$(golangci)" run --build-tags "$all_tags" --output.text.print-issued-lines=false --show-stats=false) || return
	export GOLANGCI_LINT_CACHE=$PWD/bin/lint-cache # a finding that is cached with the path of another clone would not count as new
	cd "$1" || return
	status=0
	all=$("${run[@]}" --issues-exit-code 0) || status=1
	! grep -E '\((typecheck|govet|unused)\)$|: (SA?[0-9]+|ST10(0[1568]|1[1235789])):' <<<"$all" || status=1
	"${run[@]}" --new-from-rev "$linted_since" || status=1
	return $status
)

# types checks each directory with just the tags that its files ask for: that covers files with a negated tag, and code that only
# compiles with more tags than it names. Then it checks the release platform that differs in both system and architecture.
types() {
	local tags dirs status=0
	for tags in $(cut -d' ' -f1 <<<"$constraints" | sort -u); do
		mapfile -t dirs < <(awk -v tags="$tags" '$1 == tags {print $2}' <<<"$constraints")
		go run ./hack/typecheck -test -tags="${tags#-}" "${dirs[@]}" || status=1
	done
	go run -exec 'env GOOS=darwin GOARCH=arm64' ./hack/typecheck ./cmd/quorate || status=1
	return $status
}

# shells runs shellcheck, without SC1007: `a= b=` is how these scripts clear variables.
# The .sh files below internal/ are checked by unit tests, once assembled: see internal/util/shelltest.
shells() {
	local status=0 shellcheck=(xargs shellcheck --format gcc --severity warning --exclude SC1007)
	command -v shellcheck >/dev/null || { echo "shellcheck is not installed; next: make setup"; return 1; }
	{ git ls-files '*.sh' .ci/run ':!internal'; git ls-files '*.bash'; } | "${shellcheck[@]}" || status=1
	git grep -l -e '^#!/bin/sh' internal/lab/image | "${shellcheck[@]}" || status=1
	return $status
}

# spelling finds common misspellings.
spelling() {
	git ls-files '*.md' '*.go' '*.sh' | xargs go run "$misspell" -error
}

# tidy checks that both modules list exactly what they need.
tidy() {
	local module
	for module in . hack/release; do (cd "$module" && GOFLAGS= go mod tidy -diff) || return; done
}

# vulnerabilities runs govulncheck, unless its database does not respond within three seconds.
vulnerabilities() {
	local db=${GOVULNDB:-https://vuln.go.dev} why
	if [ "$db" = off ]; then
		echo "lint: govulncheck: not run: GOVULNDB=off"
	elif why=$(curl -fsSL --max-time 3 -o /dev/null "$db/index/db.json" 2>&1); then
		check govulncheck go run "$govulncheck" -db "$db" ./cmd/...
	else
		echo "lint: govulncheck: not run: could not query $db: ${why%%$'\n'*}"
	fi
}

check gofmt silent gofmt -l cmd hack internal test
check "golangci-lint, tags $all_tags" linters .
check "golangci-lint, hack/release" linters hack/release
check "each build tag, and darwin/arm64" types
check modules tidy
check shellcheck shells
check spelling spelling
vulnerabilities
exit $failed
