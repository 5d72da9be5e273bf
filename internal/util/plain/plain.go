package plain

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Text escapes everything unprintable but line breaks and tabs: control characters (C0, DEL, C1), bidirectional overrides,
// zero-width and other invisible characters, and invalid UTF-8. Inside a JSON string, the escapes of characters are equivalent to
// the originals.
func Text(s string) string { return escape(s, "\n\t") }

// Line is like Text, but also escapes line breaks and tabs.
func Line(s string) string { return escape(s, "") }

func escape(s, kept string) string {
	at := strings.IndexFunc(s, func(r rune) bool { return !printable(r, kept) })
	if at < 0 {
		return s
	}
	var b strings.Builder
	b.WriteString(s[:at])
	for s = s[at:]; s != ""; {
		r, n := utf8.DecodeRuneInString(s)
		switch {
		case r == utf8.RuneError && n == 1:
			fmt.Fprintf(&b, `\x%02x`, s[0])
		case printable(r, kept):
			b.WriteString(s[:n])
		default:
			for _, u := range utf16.Encode([]rune{r}) {
				fmt.Fprintf(&b, `\u%04x`, u)
			}
		}
		s = s[n:]
	}
	return b.String()
}

func printable(r rune, kept string) bool {
	return r != utf8.RuneError && strconv.IsPrint(r) || strings.ContainsRune(kept, r)
}
