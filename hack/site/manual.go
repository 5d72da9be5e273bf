package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

var (
	link  = regexp.MustCompile(`(\]\(|<img src=")([^):#"]+)([)#"])`)
	title = regexp.MustCompile(`(?m)^# (.+)`)
)

// addManual adds the manual, and returns its navigation: a group for each section of the index, with the pages that it links to.
func (s site) addManual(repo fs.FS) (sidebar []item, err error) {
	if _, err := s.add(repo, "docs/index.md"); err != nil {
		return nil, err
	}
	listed := map[string]bool{"/index.md": true}
	for _, section := range strings.Split(s["/index.md"], "\n## ")[1:] {
		var group item
		group.Text, _, _ = strings.Cut(section, "\n")
		for _, m := range link.FindAllStringSubmatch(section, -1) {
			if heading := title.FindStringSubmatch(s[m[2]]); heading != nil && !listed[m[2]] {
				group.Items, listed[m[2]] = append(group.Items, item{Text: heading[1], Link: m[2]}), true
			}
		}
		sidebar = append(sidebar, group)
	}
	pages, err := fs.Glob(repo, "docs/*.md")
	for _, page := range pages {
		if !listed[strings.TrimPrefix(page, "docs")] {
			err = errors.Join(err, fmt.Errorf("%s is in no section of docs/index.md, or has no title", page))
		}
	}
	return sidebar, err
}

// add adds a file of the repository and everything that it links to, and returns its path in the site.
func (s site) add(repo fs.FS, file string) (string, error) {
	at := "/project/" + file
	if name, inManual := strings.CutPrefix(file, "docs/"); inManual {
		at = "/" + name
	}
	content, err := read(repo, file)
	if _, added := s[at]; added || err != nil {
		return at, err
	}
	switch path.Ext(file) {
	case ".png", ".svg":
		s[at] = string(content)
	case ".md":
		s[at] = "" // ends cycles of links
		s[at] = link.ReplaceAllStringFunc(string(content), func(text string) string {
			m := link.FindStringSubmatch(text)
			to, linkErr := s.add(repo, path.Join(path.Dir(file), m[2]))
			err = errors.Join(err, linkErr)
			return m[1] + to + m[3]
		})
	default: // a source file becomes a page that shows it
		at = strings.ReplaceAll(at, ".", "-") + ".md"
		s[at] = fmt.Sprintf("---\nsearch: false\n---\n# `%s`\n\n````\n%s````\n", file, content)
	}
	return at, err
}

// read returns the content of a file, or that of each file in a directory below its name.
func read(repo fs.FS, name string) (all []byte, err error) {
	err = fs.WalkDir(repo, name, func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if file != name {
			all = fmt.Appendf(all, "\n==> %s <==\n", d.Name())
		}
		content, err := fs.ReadFile(repo, file)
		all = append(all, content...)
		return err
	})
	return all, err
}
