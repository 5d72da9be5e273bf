package internal_test

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// coinedTerms are terms that mean nothing to an operator, each with the term of kubernetes.io or etcd.io. Ordinary English does not
// belong here.
var coinedTerms = []struct{ pattern, use string }{
	{`front doors?`, "node-local load balancer"},
	{`virtual address(es)?`, "virtual IP"},
	{`(a|one|the) witness`, "etcd-only member, peer health report"},
	{`share of the pod network`, "pod CIDR"},
	{`mark of the cluster`, "marker file"},
	{`timer of quorate keep`, "maintenance timer"},
	{`seen (clean|whole)`, "verified"},
}

// exemptTexts are texts that contain a coined term and must not change, each with the reason.
var exemptTexts = map[string]string{
	"Description=Virtual address of the load balancers": "in a unit on hosts: a change would restart Keepalived",
	"Front door to the Kubernetes API servers":          "in a unit on hosts: a change would restart nginx",
	"also known as a witness":                           "gives the other term, for readers who search for it",
}

func TestCoinedTermsStayOut(t *testing.T) {
	used := map[string]bool{}
	texts := userTexts(t)
	for file, all := range texts {
		for _, text := range all {
			for kept := range exemptTexts {
				if strings.Contains(text, kept) {
					used[kept], text = true, strings.ReplaceAll(text, kept, "")
				}
			}
			for _, complaint := range coinedTermsIn(text) {
				t.Errorf("%s: %s", file, complaint)
			}
		}
	}
	for kept := range exemptTexts {
		if !used[kept] {
			t.Errorf("%q no longer occurs: remove it from exemptTexts", kept)
		}
	}
	for _, file := range []string{"README.md", "Makefile", "docs/cluster.schema.json", "internal/cli/root.go",
		"internal/node/host/write.sh", "internal/lb/admin/page.html"} {
		if len(texts[file]) == 0 {
			t.Errorf("no text was found in %s", file)
		}
	}
}

func TestCoinedTermsLeaveEnglishAlone(t *testing.T) {
	for text, coined := range map[string]bool{
		"add it to the front\n  door": true,
		"Virtual addresses move":      true,
		"reload front-door":           false,
		"the program is in a folder":  false,
	} {
		if found := coinedTermsIn(text); len(found) > 0 != coined {
			t.Errorf("%q: found %q, want coined terms: %v", text, found, coined)
		}
	}
}

// coinedPatterns match whole words that are not part of a key, a path or a flag.
var coinedPatterns = func() (out []*regexp.Regexp) {
	for _, w := range coinedTerms {
		out = append(out, regexp.MustCompile(`(?i)(?:^|[^\w./$-])(`+w.pattern+`)(?:$|[^\w/=-])`))
	}
	return out
}()

func coinedTermsIn(text string) (complaints []string) {
	text = strings.Join(strings.Fields(text), " ")
	for i, pattern := range coinedPatterns {
		for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
			around := strings.ToValidUTF8(text[max(0, at[2]-30):min(len(text), at[3]+30)], "")
			complaints = append(complaints, `"`+text[at[2]:at[3]]+`" in "`+around+`": use `+coinedTerms[i].use)
		}
	}
	return complaints
}

var (
	testOnly     = regexp.MustCompile(`_test\.go$|/testdata/|\wtest/|/testenv/`)
	codeSpan     = regexp.MustCompile("`[^` \n]+`")
	commentLine  = regexp.MustCompile(`(?m)(^|[ \t])# .*$`)
	shellMessage = regexp.MustCompile(`\b(?:echo|die|bad) "[^\n]*`)
	makeHelp     = regexp.MustCompile(`## .*`)
)

// userTexts returns what users read, by file: the manual, the schema, the strings in the binaries,
// the messages of scripts, the HTML pages and the help of make.
func userTexts(t *testing.T) map[string][]string {
	t.Helper()
	out := map[string][]string{}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(filepath.ToSlash(path), "../")
		switch {
		case err != nil:
			return err
		case d.IsDir() && (name == "bin" || name == "dist" || name != ".." && name[0] == '.'):
			return filepath.SkipDir
		case d.IsDir() || testOnly.MatchString(name):
			return nil
		}
		out[name], err = textsOf(path, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func textsOf(path, name string) ([]string, error) {
	product := strings.HasPrefix(name, "internal/") || strings.HasPrefix(name, "cmd/")
	ext := filepath.Ext(name)
	b, err := os.ReadFile(path)
	switch text := string(b); {
	case product && ext == ".go":
		return sentences(name, b), err
	case ext == ".md":
		return []string{codeSpan.ReplaceAllString(text, "")}, err // a single word in code is a released name
	case name == "docs/cluster.schema.json":
		return regexp.MustCompile(`"description": .*`).FindAllString(text, -1), err
	case product && ext == ".html":
		return []string{text}, err
	case ext == ".sh" && !strings.HasPrefix(name, "test/"):
		return shellMessage.FindAllString(commentLine.ReplaceAllString(text, ""), -1), err
	case name == "Makefile":
		return makeHelp.FindAllString(text, -1), err
	}
	return nil, nil
}

// wrapped is where a long string continues on the next line.
var wrapped = regexp.MustCompile(`" ?\+\n\s*"`)

// sentences returns the strings of a Go file that have more than one word. It leaves out the comments
// in generated files, which go into digests on hosts, except for those in the file that init writes.
func sentences(name string, source []byte) (out []string) {
	source = wrapped.ReplaceAll(source, nil)
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(name, -1, len(source)), source, nil, 0)
	for {
		_, tok, literal := s.Scan()
		if tok == token.EOF {
			return out
		}
		text, err := strconv.Unquote(literal)
		if tok != token.STRING || err != nil || !strings.Contains(text, " ") {
			continue
		}
		if name != "internal/config/spec/init.go" {
			text = commentLine.ReplaceAllString(text, "")
		}
		out = append(out, text)
	}
}
