package service

import _ "embed"

// Redact defines the shell function "redacted FILE KEYS", and the same for awk in $redact_awk. It prints a YAML or JSON file for a parser
// to read, while its secrets stay on the host: the only values left are names, and those of the KEYS, which are separated by "|".
//
//go:embed redact.sh
var Redact string
