#!/usr/bin/env bash
# Builds the documentation site in bin/site. With SERVE=1, it then serves the site on loopback.
set -euo pipefail

command -v npm >/dev/null || { echo "site: npm was not found; next: install Node.js 26 or newer from https://nodejs.org" >&2; exit 1; }

rm -rf .site/src
mkdir -p .site/src/.vitepress/theme
if ! cmp -s hack/site/package-lock.json .site/installed.json; then
	cp hack/site/package{,-lock}.json .site
	(cd .site && npm ci --include=dev --ignore-scripts --no-audit --no-fund && cp package-lock.json installed.json)
fi
cp hack/site/config.js .site/src/.vitepress
cp hack/site/theme/* .site/src/.vitepress/theme
go run ./hack/site .site/src
.site/node_modules/.bin/vitepress build .site/src
echo "site: wrote bin/site"
[ -z "${SERVE:-}" ] || exec .site/node_modules/.bin/vite preview --host 127.0.0.1 --outDir bin/site --base "${SITE_BASE:-/}"
