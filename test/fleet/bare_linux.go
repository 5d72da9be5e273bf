package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"quorate.dev/quorate/internal/node/host"
)

// BareLogins measures what a minimal SSH client needs: it logs in to all simulated workers at once through the bastion, and reads
// their responses. It sends no script, parses nothing, and leaves out the real hosts.
func (h *Hosts) BareLogins(bastion string, workers []string) (time.Duration, error) {
	text, errRead := os.ReadFile(h.KeyFile)
	key, errParse := ssh.ParsePrivateKey(text)
	known, errKnown := knownhosts.New(h.KnownHosts)
	if err := cmp.Or(errRead, errParse, errKnown); err != nil {
		return 0, err
	}
	config := &ssh.ClientConfig{User: "root", Auth: []ssh.AuthMethod{ssh.PublicKeys(key)}, HostKeyCallback: known, Timeout: 10 * time.Second}
	begun := time.Now()
	jump, err := ssh.Dial("tcp", net.JoinHostPort(bastion, "22"), config)
	if err != nil {
		return 0, err
	}
	defer jump.Close()
	defer time.AfterFunc(time.Minute, func() { jump.Close() }).Stop()
	errs := make([]error, len(workers))
	host.Each(workers, func(i int, address string) {
		if err := readResponse(jump, net.JoinHostPort(address, "22"), config); err != nil {
			errs[i] = fmt.Errorf("%s: %w", address, err)
		}
	})
	return time.Since(begun), errors.Join(errs...)
}

// readResponse sends a worker just enough for respond.sh to answer. The connection ends with that to the bastion.
func readResponse(jump *ssh.Client, address string, config *ssh.ClientConfig) error {
	raw, err := jump.Dial("tcp", address)
	if err != nil {
		return err
	}
	conn, channels, requests, err := ssh.NewClientConn(raw, address, config)
	if err != nil {
		return err
	}
	session, err := ssh.NewClient(conn, channels, requests).NewSession()
	if err != nil {
		return err
	}
	session.Stdin = strings.NewReader(`quorate_mark=mark; frame "machine-id"`)
	_, err = session.Output("quorate-begin-0")
	return err
}
