package cli

import (
	"io"
	"sync"
	"unicode/utf8"

	"quorate.dev/quorate/internal/util/plain"
)

// plainWriter escapes control characters in text on its way to a terminal or a file. Output from hosts ends up in many messages, and all
// of them pass through here, so that none can move the cursor or overwrite earlier output.
type plainWriter struct {
	to      io.Writer
	colours bool
	mu      sync.Mutex
	rest    []byte // an incomplete UTF-8 sequence from the last write
}

// Write consumes all of p. Any error comes from the underlying writer.
func (w *plainWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := append(w.rest, p...)
	whole := len(text) - begunRune(text)
	w.rest = append([]byte(nil), text[whole:]...)
	filtered := plain.Text(string(text[:whole]))
	if w.colours {
		filtered = colour(filtered)
	}
	if _, err := io.WriteString(w.to, filtered); err != nil {
		return 0, err
	}
	return len(p), nil
}

// flush writes any buffered incomplete character.
func (w *plainWriter) flush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, _ = io.WriteString(w.to, plain.Text(string(w.rest))) // there is nowhere to report an error
	w.rest = nil
}

// begunRune returns the length of an incomplete UTF-8 sequence at the end of p.
func begunRune(p []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(p); n++ {
		if b := p[len(p)-n]; utf8.RuneStart(b) {
			if utf8.FullRune(p[len(p)-n:]) {
				return 0
			}
			return n
		}
	}
	return 0
}

// unfiltered returns the writer underneath w, for quorate's own cursor movements and for bytes that must pass unchanged.
func unfiltered(w io.Writer) io.Writer {
	if p, ok := w.(*plainWriter); ok {
		return p.to
	}
	return w
}
