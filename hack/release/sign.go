package main

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
)

// sign writes SHA256SUMS.sig in OpenSSH's format. ssh-keygen handles passphrases, agents and hardware tokens, so this tool never reads the
// key. The namespace keeps a signature that the same key made for another purpose from being accepted.
func (b *build) sign() error {
	if b.signingKey == "" {
		log.Print("warning: the checksums are not signed; to sign them, run make release SIGNING_KEY=FILE")
		return nil
	}
	cmd := exec.Command("ssh-keygen", "-Y", "sign", "-n", "quorate-release", "-f", b.signingKey, filepath.Join(b.dist, "SHA256SUMS"))
	cmd.Stdin, cmd.Stderr = os.Stdin, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("sign the checksums with ssh-keygen and %s: %w", b.signingKey, err)
	}
	return nil
}
