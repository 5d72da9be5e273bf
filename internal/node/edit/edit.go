package edit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// File is an existing file's path and text.
type File struct {
	Path, Text string
}

// edit replaces a piece of a file.
type edit struct {
	file, from, to int
	with           string
}

// apply applies edits, which must not overlap. Edits at the same offset keep their order.
func apply(files []File, edits []edit) ([]File, error) {
	out := slices.Clone(files)
	edits = slices.Clone(edits)
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Or(cmp.Compare(a.file, b.file), cmp.Compare(a.from, b.from)) })
	for i, e := range slices.Backward(edits) {
		text := out[e.file].Text
		if e.from > e.to || e.to > len(text) || i > 0 && edits[i-1].file == e.file && edits[i-1].to > e.from {
			return nil, fmt.Errorf("%s: two edits overlap", out[e.file].Path)
		}
		out[e.file].Text = text[:e.from] + e.with + text[e.to:]
	}
	return out, nil
}

// lineOf returns the line number of an offset.
func lineOf(text string, at int) int { return 1 + strings.Count(text[:min(at, len(text))], "\n") }

// lineStart returns the start of the line that contains an offset.
func lineStart(text string, at int) int { return strings.LastIndexByte(text[:at], '\n') + 1 }

// lineEnd returns the end of the line that contains an offset, before its newline.
func lineEnd(text string, at int) int {
	if n := strings.IndexByte(text[at:], '\n'); n >= 0 {
		return at + n
	}
	return len(text)
}

// lineBreak returns where the line of an offset ends and the next begins. As in systemd, \n, \r\n and \r end a line.
func lineBreak(text string, at int) (end, next int) {
	i := strings.IndexAny(text[at:], "\r\n")
	if i < 0 {
		return len(text), len(text)
	}
	end = at + i
	if strings.HasPrefix(text[end:], "\r\n") {
		return end, end + 2
	}
	return end, end + 1
}

// indentOf returns the indentation of the line of an offset.
func indentOf(text string, at int) string {
	line := text[lineStart(text, at):at]
	return line[:len(line)-len(strings.TrimLeft(line, " \t"))]
}

// removeLine returns the edit that removes a span, and its line if that has nothing else. A trailing comment stays.
func removeLine(file int, text string, from, to int) edit {
	start, end := lineStart(text, from), lineEnd(text, to)
	if strings.TrimSpace(text[start:from]) == "" && strings.TrimSpace(text[to:end]) == "" {
		return edit{file: file, from: start, to: min(end+1, len(text))}
	}
	if strings.TrimSpace(text[start:from]) != "" { // something precedes it, so remove the whitespace in between
		from = start + len(strings.TrimRight(text[start:from], " \t"))
	}
	return edit{file: file, from: from, to: to}
}
