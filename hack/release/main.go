// Command release builds all files of a quorate release reproducibly, from a clean git tree. It does not publish them.
//
//	release -repo ../.. -out ../../dist [-key FILE]
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("release: ")
	repo := flag.String("repo", "../..", "the `directory` of quorate's repository")
	out := flag.String("out", "../../dist", "the output `directory`; its contents are removed")
	key := flag.String("key", "", "the `file` of the SSH key that signs the checksums")
	flag.Parse()
	if err := release(*repo, *out, *key); err != nil {
		log.Fatal(err)
	}
}

// release builds into a directory next to out, and replaces out on success.
func release(repo, out, key string) error {
	if _, err := os.Stat(key); key != "" && err != nil {
		return fmt.Errorf("the signing key: %w", err)
	}
	src, err := open(repo)
	if err != nil {
		return err
	}
	if out, err = filepath.Abs(out); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(out), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(out), ".release-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	r := build{source: src, dist: filepath.Join(work, "dist"), share: filepath.Join(work, "share"), signingKey: key}
	if err := os.Mkdir(r.dist, 0o755); err != nil {
		return err
	}
	fmt.Printf("quorate %s (commit %.12s, %s)\n", src.version, src.commit, src.date())
	for _, step := range []func() error{r.binaries, r.dependencies, r.licenses, r.sbom, r.docs, r.packages, r.tarballs, r.image,
		r.checksums, r.sign} {
		if err := step(); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	if err := os.Rename(r.dist, out); err != nil {
		return err
	}
	fmt.Printf("wrote %s\n", out)
	return nil
}
