package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"quorate.dev/quorate/internal/util/plain"
)

// screen draws and redraws lines at the bottom of a terminal. If the writer is not a terminal, live is false and nothing may be drawn.
type screen struct {
	out   io.Writer
	live  bool
	fd    int
	drawn int // the number of lines that the next draw replaces
}

func screenOf(out io.Writer) screen {
	if f, ok := unfiltered(out).(*os.File); ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb" {
		return screen{out: out, live: true, fd: int(f.Fd())}
	}
	return screen{out: out}
}

// draw writes the permanent lines in stay, followed by those from frame, which is given the terminal's size.
func (s *screen) draw(frame func(width, height int) []string, stay ...string) {
	width, height, err := term.GetSize(s.fd)
	if err != nil {
		width, height = 80, 24
	}
	below := frame(width, height)
	if len(stay) == 0 && len(below) == 0 && s.drawn == 0 {
		return
	}
	var b strings.Builder
	if s.drawn > 0 {
		fmt.Fprintf(&b, "\x1b[%dA\r\x1b[J", s.drawn)
	}
	for _, l := range append(stay, below...) {
		l = plain.Line(l)
		if p, ok := s.out.(*plainWriter); ok && p.colours {
			l = colour(l)
		}
		b.WriteString(l + "\n")
	}
	s.drawn = len(below)
	io.WriteString(unfiltered(s.out), b.String())
}

// redraw calls draw periodically with mu held, until stop is called. The caller of stop must hold mu.
func redraw(mu *sync.Mutex, draw func()) (stop func()) {
	ticker, quit, stopped := time.NewTicker(200*time.Millisecond), make(chan struct{}), false
	go func() {
		for {
			select {
			case <-quit:
				return
			case <-ticker.C:
				mu.Lock()
				if !stopped { // stop may have run while we waited for the lock
					draw()
				}
				mu.Unlock()
			}
		}
	}()
	return func() { stopped = true; ticker.Stop(); close(quit) }
}
