package service

import (
	_ "embed"
	"encoding/base64"
	"regexp"
)

// Redact defines the shell function "redacted FILE KEYS", and the same for awk in $redact_awk. It prints a YAML or JSON file for a parser
// to read, while its secrets stay on the host: the only values left are names, and those of the KEYS, which are separated by "|".
//
//go:embed redact.sh
var Redact string

var truncatedKey = regexp.MustCompile(`^(LS0t(redacted)+)+$`)

// KeyIsTruncated reports whether the decoded client-key-data of a redacted kubeconfig stands for a key that lacks its last line.
func KeyIsTruncated(data []byte) bool {
	return truncatedKey.MatchString(base64.StdEncoding.EncodeToString(data))
}
