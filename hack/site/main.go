// Command site collects the sources of the documentation site in a directory: the manual, the files that it links to, a page for each
// command, and the navigation. build.sh runs it from the repository's root.
package main

import (
	"encoding/json"
	"log"
	"os"
	"path/filepath"

	"quorate.dev/quorate/internal/cli"
)

// site holds the content of each source file, by its path in the site.
type site map[string]string

// item is an entry of VitePress's sidebar.
type item struct {
	Text      string `json:"text"`
	Link      string `json:"link,omitempty"`
	Items     []item `json:"items,omitempty"`
	Collapsed bool   `json:"collapsed,omitempty"`
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: site DIRECTORY")
	}
	if err := write(os.Args[1]); err != nil {
		log.Fatal("site: ", err)
	}
}

func write(dir string) error {
	s := site{}
	sidebar, err := s.addManual(os.DirFS("."))
	if err != nil {
		return err
	}
	text, err := json.Marshal(append(sidebar, s.addCommands(cli.Command())))
	if err != nil {
		return err
	}
	s["sidebar.json"] = string(text)
	for name, content := range s {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}
