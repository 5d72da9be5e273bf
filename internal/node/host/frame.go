package host

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// Frames splits the output of one run of a shell script into named parts. Each part starts with a random delimiter, which is new for
// every run and sent on stdin, so nobody on the host can predict it. Neither the output of a login shell nor the names of other users'
// processes can therefore forge a part.
//
// The format is "\n" delimiter " " name "\n" payload for each part, then "\n" delimiter "\n". A payload may contain any bytes, and
// need not end in a newline.
type Frames struct{ mark string }

// NewFrames generates the delimiter for one run.
func NewFrames() Frames {
	b := make([]byte, 16)
	rand.Read(b) // never fails
	return Frames{"quorate-" + hex.EncodeToString(b)}
}

// Shell returns the line that must precede the script. It defines `frame NAME`, which starts a part, and `frame_end`, which ends the last
// one. Output without that counts as truncated.
func (f Frames) Shell() string {
	return shellHead + f.mark +
		`; frame() { printf '\n%s %s\n' "$quorate_mark" "$1"; }; frame_end() { printf '\n%s\n' "$quorate_mark"; }` + "\n"
}

const shellHead = "quorate_mark="

// FramesOf returns the Frames of a script that starts with the result of Shell. Tests use it to fake a reply.
func FramesOf(script []byte) (Frames, bool) {
	rest, ok := bytes.CutPrefix(script, []byte(shellHead))
	mark, _, ends := bytes.Cut(rest, []byte(";"))
	return Frames{string(mark)}, ok && ends
}

// Print returns the output of a script with these parts, given as alternating names and payloads.
func (f Frames) Print(parts ...string) []byte {
	var b bytes.Buffer
	for i := 0; i+1 < len(parts); i += 2 {
		fmt.Fprintf(&b, "\n%s %s\n%s", f.mark, parts[i], parts[i+1])
	}
	fmt.Fprintf(&b, "\n%s\n", f.mark)
	return b.Bytes()
}

// ReplyError means that a script's output is incomplete or malformed.
type ReplyError struct {
	Problem string
	Size    int // of the output, in bytes
}

func (e *ReplyError) Error() string { return fmt.Sprintf("%s (%d bytes)", e.Problem, e.Size) }

// Reply is a script's output, split into parts.
type Reply struct {
	parts map[string][]byte
	names []string
	noise []byte // output outside all parts
}

// Part returns the payload of a part, and whether the part exists.
func (a Reply) Part(name string) ([]byte, bool) {
	p, ok := a.parts[name]
	return p, ok
}

// Text returns the payload of a part with surrounding whitespace trimmed, or "" if the part does not exist.
func (a Reply) Text(name string) string { return strings.TrimSpace(string(a.parts[name])) }

// Names returns the names of the parts, in order.
func (a Reply) Names() []string { return slices.Clone(a.names) }

// Noise returns the output before, between and after the parts, which comes from the shell's startup files.
func (a Reply) Noise() []byte { return a.noise }

// Parse splits a script's complete output. It returns a *ReplyError for a duplicate part, an invalid delimiter or a missing end.
func (f Frames) Parse(out []byte) (Reply, error) {
	a, open, err := f.parse(out)
	switch {
	case err != nil:
		return Reply{}, err
	case len(a.names) == 0:
		return Reply{}, &ReplyError{"the response is missing", len(out)}
	case open:
		return Reply{}, &ReplyError{"the response was truncated", len(out)}
	}
	return a, nil
}

// Partial is like Parse, but for output that may be incomplete. It returns the parts so far, or none if the output is malformed.
func (f Frames) Partial(out []byte) Reply {
	a, _, err := f.parse(out)
	if err != nil {
		return Reply{}
	}
	return a
}

// parse also reports whether the last part is still open.
func (f Frames) parse(out []byte) (a Reply, open bool, err error) {
	a.parts = map[string][]byte{}
	name, mark := "", []byte("\n"+f.mark)
	add := func(payload []byte) {
		if open {
			a.parts[name] = payload
		} else {
			a.noise = append(a.noise, payload...)
		}
	}
	for rest := out; ; {
		at := bytes.Index(rest, mark)
		if at < 0 {
			add(rest)
			return a, open, nil
		}
		line, after, whole := bytes.Cut(rest[at+len(mark):], []byte("\n"))
		if !whole { // the delimiter line is incomplete
			add(rest[:at])
			return a, true, nil
		}
		add(rest[:at])
		rest = after
		title, begins := bytes.CutPrefix(line, []byte(" "))
		switch {
		case len(line) == 0:
			open = false
			continue
		case !begins || len(title) == 0:
			return Reply{}, false, &ReplyError{fmt.Sprintf("the response has the unexpected delimiter %q", clip(string(line), 80)), len(out)}
		}
		name, open = string(title), true
		if _, twice := a.parts[name]; twice {
			return Reply{}, false, &ReplyError{fmt.Sprintf("the response has the section %q twice", clip(name, 80)), len(out)}
		}
		a.names = append(a.names, name)
		a.parts[name] = nil
	}
}
