#!/usr/bin/env bash
# Static checks of all sources, whatever their build tags.
# GOVULNDB names another vulnerability database for govulncheck; GOVULNDB=off skips that check.
set -euo pipefail
staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2
misspell=github.com/golangci/misspell/cmd/misspell@v0.8.0
govulncheck=golang.org/x/vuln/cmd/govulncheck@v1.11.0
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

# vet checks the whole tree once, with all tags set. Then it checks each directory with just the tags that
# its files ask for: that covers files with a negated tag, and code that only compiles with more tags than it names.
vet() {
	local tags dirs status=0
	go vet -tags "$all_tags" ./... || status=1
	for tags in $(cut -d' ' -f1 <<<"$constraints" | sort -u); do
		mapfile -t dirs < <(awk -v tags="$tags" '$1 == tags {print $2}' <<<"$constraints")
		go vet -tags "${tags#-}" "${dirs[@]}" || status=1
	done
	(cd hack/release && go vet ./...) || status=1
	return $status
}

# darwin compiles quorate for the release platform that differs in both system and architecture.
darwin() {
	GOOS=darwin GOARCH=arm64 go list -export ./cmd/quorate >/dev/null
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
check "go vet, tags $all_tags" vet
check staticcheck go run "$staticcheck" -tags "$all_tags" ./...
check darwin/arm64 darwin
check modules tidy
check shellcheck shells
check spelling spelling
vulnerabilities
exit $failed
