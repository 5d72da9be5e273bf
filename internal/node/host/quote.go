package host

import (
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// quote quotes any text without NUL bytes as one word for a POSIX shell.
func quote(s string) string {
	if s != "" && strings.IndexFunc(s, special) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// special reports whether a rune needs quotes. Some shells treat a leading "=" or "~" specially, so only runes that are safe in all of
// them go unquoted.
func special(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		return false
	}
	return !strings.ContainsRune("-_./:,@+", r)
}

// Quote quotes s as one shell word, for commands that are shown to the user.
func Quote(s string) string { return quote(s) }

// quoteAll turns an argv into one shell command.
func quoteAll(args []string) string { return strings.Join(lists.Map(args, quote), " ") }
