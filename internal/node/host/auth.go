package host

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"quorate.dev/quorate/internal/util/localfile"
)

// maxKeys limits how many keys are offered, because sshd disconnects after six attempts by default.
const maxKeys = 5

// credentials returns the authentication methods, in the order in which to try them. After the login, use the closer to disconnect from
// the agents.
func credentials(c Config) ([]ssh.AuthMethod, io.Closer, error) {
	agentKeys, closer := queryAgents(c.own.agent, os.Getenv("SSH_AUTH_SOCK"))
	signers, err := keys(c, agentKeys)
	if err != nil {
		closer.Close()
		return nil, nil, Errorf(c.Name, "%w", err)
	}
	var methods []ssh.AuthMethod
	if len(signers) > 0 {
		methods = append(methods, ssh.PublicKeys(signers[:min(len(signers), maxKeys)]...))
	}
	if c.PasswordFile != "" {
		pw, err := readSecret(c.PasswordFile)
		if err != nil {
			closer.Close()
			return nil, nil, Errorf(c.Name, "read %s: %w", c.passwordKey(), err)
		}
		methods = append(methods, ssh.Password(pw), ssh.KeyboardInteractive(answerAll(pw)))
	}
	if len(methods) == 0 {
		closer.Close()
		return nil, nil, Errorf(c.Name, "no key to log in with: set ssh.keyFile, or start an agent and run ssh-add; or set %s", c.passwordKey())
	}
	return methods, closer, nil
}

// keys returns the keys to offer. Configured keys come first, so that an agent with many keys does not use up the attempts.
func keys(c Config, fromAgent []ssh.Signer) ([]ssh.Signer, error) {
	var signers []ssh.Signer
	certs := c.own.certs
	add := func(name string) error {
		s, err := keyFile(name, fromAgent)
		if err == nil {
			signers, certs = append(signers, s), append(certs, strings.TrimSuffix(name, ".pub")+"-cert.pub")
		}
		return err
	}
	if c.KeyFile != "" {
		if err := add(c.KeyFile); err != nil && c.PasswordFile == "" {
			return nil, err
		}
	}
	for _, name := range c.own.keys { // missing files are for other machines
		if name, err := c.local(name); err == nil {
			_ = add(name)
		}
	}
	signers = append(signers, fromAgent...)
	if c.KeyFile == "" {
		for _, name := range []string{"~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa"} {
			_ = add(name)
		}
	}
	return certified(c, signers, certs), nil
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
		if s, err := agent.NewClient(c).Signers(); err == nil {
			signers = append(signers, s...)
		}
	}
	return signers, all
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
func answerAll(pw string) ssh.KeyboardInteractiveChallenge {
	return func(_, _ string, questions []string, echos []bool) ([]string, error) {
		answers := make([]string, len(questions))
		for i := range questions {
			if !echos[i] {
				answers[i] = pw
			}
		}
		return answers, nil
	}
}
