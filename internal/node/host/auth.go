package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/localfile"
)

// keysBeforePassword leaves one of sshd's six attempts for a password.
const keysBeforePassword = 5

// agentPatience is how long an agent may wait for a person to unlock it, or to confirm the use of a key. It equals sshd's LoginGraceTime.
const agentPatience = 2 * time.Minute

// offer is what one connection logs in with.
type offer struct {
	keys     []ssh.Signer
	password string
}

func (o offer) isEmpty() bool { return len(o.keys) == 0 && o.password == "" }

// methods returns the authentication methods, in the order in which to try them. The caller must pass the login's result to verdict.
func (o offer) methods(ctx context.Context, c Config) (methods []ssh.AuthMethod, verdict func(error)) {
	if len(o.keys) > 0 {
		methods = append(methods, ssh.PublicKeys(o.keys...))
	}
	if o.password == "" {
		return methods, func(error) {}
	}

	var report func(accepted, rejected bool)
	password := sync.OnceValues(func() (_ string, err error) {
		report, err = c.Passwords.record(c.passwordKey(), c.User, o.password).await(ctx, c.Name)
		return o.password, err
	})
	methods = append(methods, ssh.PasswordCallback(password), ssh.KeyboardInteractive(answerAll(password)))
	return methods, func(err error) {
		if report != nil {
			report(err == nil, errors.As(err, new(refusal)))
		}
	}
}

// credentials returns what ssh would offer, and the keys that IdentitiesOnly excludes. After the login, use the closer to disconnect
// from the agents.
func credentials(c Config) (usual offer, excluded []ssh.Signer, _ io.Closer, err error) {
	agentKeys, closer := queryAgents(c.own.agent, os.Getenv("SSH_AUTH_SOCK"))
	usual.keys, excluded, err = keys(c, agentKeys)
	if err == nil && c.PasswordFile != "" {
		usual.keys = usual.keys[:min(len(usual.keys), keysBeforePassword)]
		if usual.password, err = readSecret(c.PasswordFile); err != nil {
			err = fmt.Errorf("read %s: %w", c.passwordKey(), err)
		}
	}
	if err != nil {
		closer.Close()
		return offer{}, nil, nil, Errorf(c.Name, "%w", err)
	}
	return usual, excluded, closer, nil
}

var defaultKeyFiles = []string{"~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa"}

// keys returns the keys to offer. Configured keys come first, so that an agent with many keys does not use up the attempts.
func keys(c Config, fromAgent []ssh.Signer) (usual, excluded []ssh.Signer, err error) {
	var signers []ssh.Signer
	certs := c.own.certs
	add := func(name string) error {
		s, err := keyFile(name, fromAgent)
		if err == nil {
			signers, certs = append(signers, s), append(certs, strings.TrimSuffix(name, ".pub")+"-cert.pub")
		}
		return err
	}
	addDefaults := func() {
		for _, name := range defaultKeyFiles {
			_ = add(name)
		}
	}

	if c.KeyFile != "" {
		if err := add(c.KeyFile); err != nil && c.PasswordFile == "" {
			return nil, nil, err
		}
	}
	for _, name := range c.own.keys { // missing files are for other machines
		if name, err := c.local(name); err == nil {
			_ = add(name)
		}
	}
	if c.own.identitiesOnly && c.KeyFile == "" && len(c.own.keys) == 0 {
		addDefaults()
	}
	identities := len(certified(c, signers, certs))

	signers = append(signers, fromAgent...)
	if c.KeyFile == "" {
		addDefaults()
	}
	all := certified(c, signers, certs)
	if c.own.identitiesOnly {
		return all[:identities], all[identities:], nil
	}
	return all, nil, nil
}

// certified removes duplicate keys, and puts each key's certificate before the key.
func certified(c Config, signers []ssh.Signer, files []string) (out []ssh.Signer) {
	var certs []*ssh.Certificate
	for _, name := range files {
		p, err := c.local(name)
		if err != nil {
			continue
		}
		text, err := localfile.Read(p, maxKeyFile)
		if err != nil {
			continue
		}
		if key, _, _, _, err := ssh.ParseAuthorizedKey(text); err == nil {
			if cert, is := key.(*ssh.Certificate); is {
				certs = append(certs, cert)
			}
		}
	}
	add := func(s ssh.Signer) {
		if !slices.ContainsFunc(out, func(o ssh.Signer) bool { return sameKey(o, s) }) {
			out = append(out, s)
		}
	}
	for _, s := range signers {
		for _, cert := range certs {
			if bytes.Equal(cert.Key.Marshal(), s.PublicKey().Marshal()) {
				if with, err := ssh.NewCertSigner(cert, s); err == nil {
					add(with)
				}
			}
		}
		add(s)
	}
	return out
}

func sameKey(a, b ssh.Signer) bool {
	return string(a.PublicKey().Marshal()) == string(b.PublicKey().Marshal())
}

// queryAgents returns the keys of the SSH agents at these sockets, skipping any that is unavailable.
func queryAgents(sockets ...string) (signers []ssh.Signer, all closers) {
	for i, sock := range sockets {
		if sock == "" || slices.Contains(sockets[:i], sock) {
			continue
		}
		c, err := net.Dial("unix", sock)
		if err != nil {
			continue
		}
		all = append(all, c)
		resume := awaitAgent(c)
		held, _ := agent.NewClient(c).Signers()
		resume()
		for _, s := range held {
			if s, is := s.(ssh.AlgorithmSigner); is {
				signers = append(signers, agentKey{s, c})
			}
		}
	}
	return signers, all
}

// awaitAgent stops the time limits while an agent may be waiting for a person.
func awaitAgent(c net.Conn) (resume func()) {
	giveUp := time.AfterFunc(agentPatience, func() { _ = c.Close() }) // the request fails
	unpause := limits.Pause()
	return func() {
		giveUp.Stop()
		unpause()
	}
}

// agentKey is a key whose use a person may have to confirm.
type agentKey struct {
	ssh.AlgorithmSigner
	agent net.Conn
}

func (k agentKey) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	defer awaitAgent(k.agent)()
	return k.AlgorithmSigner.Sign(rand, data)
}

func (k agentKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	defer awaitAgent(k.agent)()
	return k.AlgorithmSigner.SignWithAlgorithm(rand, data, algorithm)
}

type closers []io.Closer

// Close closes every element.
func (all closers) Close() error {
	for _, c := range all {
		_ = c.Close() // nothing is buffered, so errors do not matter
	}
	return nil
}

// answerAll answers every keyboard-interactive prompt that has no echo with the password.
func answerAll(password func() (string, error)) ssh.KeyboardInteractiveChallenge {
	return func(_, _ string, questions []string, echos []bool) ([]string, error) {
		answers := make([]string, len(questions))
		for i := range questions {
			if echos[i] {
				continue
			}
			var err error
			if answers[i], err = password(); err != nil {
				return nil, err
			}
		}
		return answers, nil
	}
}
