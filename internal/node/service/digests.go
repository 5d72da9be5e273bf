package service

import _ "embed"

// DigestScript defines the shell function `digests FILE...`, which prints the SHA-256 of files and caches the results. It needs the
// layout's variables.
//
//go:embed digests.sh
var DigestScript string
