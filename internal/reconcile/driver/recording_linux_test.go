package driver_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/goldentest"
	"quorate.dev/quorate/internal/util/testenv"
)

// The golden files have every command and file that a change sends to the hosts, in order.
func TestRecordings(t *testing.T) {
	for name, changes := range changes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := newRecording()
			for _, c := range changes {
				w := c.setUp(t, log)
				s := w.step(c.first)
				log.printf("\n== %s: %s", c.name, s.About().Title)
				if err := s.Do(t.Context(), w.env); err != nil && c.refused != "" {
					testenv.Contains(t, err.Error(), c.refused)
					log.printf("error: %v", err)
				} else if err != nil || c.refused != "" {
					t.Errorf("%s: got the error %v, want %q", c.name, err, c.refused)
				}
			}
			goldentest.Check(t, "testdata/"+name+".txt", log.String())
		})
	}
}

// recording lists calls. They refer to scripts and files by digest, so that each text appears once.
type recording struct {
	calls strings.Builder
	texts map[string]string
}

func newRecording() *recording { return &recording{texts: map[string]string{}} }

func (r *recording) printf(format string, args ...any) { fmt.Fprintf(&r.calls, format+"\n", args...) }

func (r *recording) text(name, text string) string {
	name += " #" + host.Sum([]byte(text))[:8]
	r.texts[name] = text
	return name
}

func (r *recording) command(on string, c host.Cmd, stdin []byte) {
	what, args := c.What, c.Args
	if frames, isScript := host.FramesOf(stdin); isScript {
		what, args = what+": "+r.text("script", strings.TrimPrefix(string(stdin), frames.Shell())), args[4:]
	}
	if c.Unit != "" {
		what += " in the unit " + c.Unit
	}
	r.printf("%s: run %s %q", on, what, args)
}

func (r *recording) files(on string, files []host.File) {
	r.printf("%s: write %d files", on, len(files))
	for _, f := range files {
		r.printf("  %s mode=%o owner=%q secret=%t %s", f.Path, f.Mode, f.Owner, f.Secret, r.text("file", withoutKeys(f.Content)))
	}
}

func (r *recording) String() string {
	out := r.calls.String()
	for _, name := range slices.Sorted(maps.Keys(r.texts)) {
		out += "\n-- " + name + "\n" + r.texts[name]
	}
	return out
}
