package host

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/limits"
)

// skipTo is a script that discards stdin up to a marker line, then execs its arguments. POSIX requires read to consume nothing beyond the
// line. sudo reads the password from stdin only if it needs one, so this ensures that the command never sees it. The file is a
// single line without comments, because it is part of every command line that sudo logs.
//
//go:embed skipto.sh
var skipTo string

const marker = "--quorate: input follows--"

// asRoot returns the remote shell command that runs argv as root, and the text that must precede its input.
func (c *conn) asRoot(argv []string, password string) (command, first string, err error) {
	switch {
	case !c.cfg.sudo():
	case password == "":
		argv = append([]string{"sudo", "-n", "-H", "--"}, argv...)
	default:
		argv = append([]string{"sudo", "-S", "-p", "", "-H", "--", "sh", "-c", strings.TrimSpace(skipTo), "sh", marker}, argv...)
		first = password + "\n" + marker + "\n"
	}
	command = "exec " + quoteAll(argv)
	if len(command) > 120<<10 { // Linux limits one argument to 128 KiB
		return "", "", Errorf(c.cfg.Name, "arguments of %d bytes are too long for a shell: pass them on stdin", len(command))
	}
	return command, first, nil
}

// sudoDeclined is the last line of a sudo that has failed in a way that a password, or another one, may fix.
type sudoDeclined string

func (s sudoDeclined) Error() string { return string(s) }

// These match the messages of sudo and sudo-rs.
var (
	wantsPassword = regexp.MustCompile(`password is required|authentication is required`)
	notPermitted  = regexp.MustCompile(`not in the sudoers|is not allowed to|may not run|I'm afraid I can't do that`)
)

var errNoCorrectPassword = errors.New("no correct password for sudo was entered")

// isWrongPassword reports whether becomeRoot could succeed with another password.
func isWrongPassword(err error) bool {
	if declined, ok := errors.AsType[sudoDeclined](err); ok {
		return !notPermitted.MatchString(string(declined))
	}
	return errors.Is(err, errNoCorrectPassword) || errors.Is(err, errPasswordWithheld)
}

// becomeRoot verifies sudo once per connection, so that a wrong password is tried only once and no command's input is fed to sudo's
// prompt. It sets the password for later commands.
func (c *conn) becomeRoot(ctx context.Context) error {
	if c.cfg.SudoPasswordFile != "" {
		return c.sudoWithFile(ctx)
	}

	var declined sudoDeclined
	switch err := c.trySudo(ctx, ""); {
	case !errors.As(err, &declined):
		return err
	case c.cfg.AskPassword != nil && wantsPassword.MatchString(string(declined)):
		return c.sudoWithPrompt(ctx)
	}
	return Errorf(c.cfg.Name, "user %s cannot become root: %s: put %q into /etc/sudoers.d/quorate there, or set ssh.sudoPasswordFile; "+
		"in a terminal, quorate asks for the password", c.cfg.User, declined, c.cfg.User+" ALL=(ALL) NOPASSWD: ALL")
}

func (c *conn) sudoWithFile(ctx context.Context) error {
	password, err := readSecret(c.cfg.SudoPasswordFile)
	if err != nil {
		return Errorf(c.cfg.Name, "read ssh.sudoPasswordFile: %w", err)
	}
	c.cfg.sudoPassword = password

	// A host that does not ask for the password says nothing about it.
	record := c.cfg.Passwords.record("sudo", c.cfg.User, password)
	var declined sudoDeclined
	if err := c.trySudo(ctx, ""); !errors.As(err, &declined) {
		return err
	}

	err = c.trySudoPassword(ctx, record, password)
	if errors.As(err, &declined) || errors.Is(err, errPasswordWithheld) {
		return Errorf(c.cfg.Name, "user %s cannot become root with the password in %s: %w", c.cfg.User, c.cfg.SudoPasswordFile, err)
	}
	return err
}

// trySudoPassword tries a password, unless it is known to be wrong.
func (c *conn) trySudoPassword(ctx context.Context, record *passwordRecord, password string) error {
	verdict, err := record.await(ctx, c.cfg.Name)
	if err != nil {
		return err
	}

	err = c.trySudo(ctx, password)
	declined, isDeclined := errors.AsType[sudoDeclined](err)
	verdict(err == nil, isDeclined && !notPermitted.MatchString(string(declined)))
	return err
}

// maxPrompts is how often a person may mistype a password.
const maxPrompts = 3

// sudoWithPrompt uses the password that has worked on another host, or else asks for one. Other hosts wait for the outcome.
func (c *conn) sudoWithPrompt(ctx context.Context) error {
	typed := c.cfg.Passwords.typedBy(c.cfg.User)
	works := func(password string, err error) (bool, error) {
		declined, isDeclined := errors.AsType[sudoDeclined](err)
		switch {
		case err == nil:
			c.cfg.sudoPassword = password
		case isDeclined && notPermitted.MatchString(string(declined)):
			return false, Errorf(c.cfg.Name, "user %s cannot become root: %s", c.cfg.User, declined)
		case isDeclined, errors.Is(err, errPasswordWithheld):
			return false, nil
		}
		return err == nil, err
	}

	for known := c.cfg.sudoPassword; ; {
		if known != "" {
			record := c.cfg.Passwords.record("sudo", c.cfg.User, known)
			if ok, err := works(known, c.trySudoPassword(ctx, record, known)); ok || err != nil {
				return err
			}
		}
		if err := typed.lock(ctx); err != nil {
			return Errorf(c.cfg.Name, "wait for sudo's password: %w", err)
		}
		if typed.password == known || typed.password == "" {
			break
		}
		known = typed.password
		typed.unlock()
	}
	defer typed.unlock()

	prompt := fmt.Sprintf("[sudo] password for %s on %s: ", c.cfg.User, c.cfg.Name)
	for try := 0; try < maxPrompts && !typed.gaveUp; try++ {
		password, err := askPassword(c.cfg, prompt)
		if err != nil || password == "" {
			break
		}
		if ok, err := works(password, c.trySudo(ctx, password)); err != nil {
			return err
		} else if ok {
			typed.password = password
			c.cfg.Passwords.record("sudo", c.cfg.User, password).accept(c.cfg.Name)
			return nil
		}
		typed.wasWrong = true
		prompt = fmt.Sprintf("Wrong password. [sudo] password for %s on %s: ", c.cfg.User, c.cfg.Name)
	}
	typed.gaveUp = true
	if !typed.wasWrong {
		return Errorf(c.cfg.Name, "user %s cannot become root, because no password for sudo was entered: "+
			"run the command again, or set ssh.sudoPasswordFile", c.cfg.User)
	}
	return Errorf(c.cfg.Name, "user %s cannot become root, because %w", c.cfg.User, errNoCorrectPassword)
}

func askPassword(c Config, prompt string) (string, error) {
	promptMu.Lock()
	defer promptMu.Unlock()
	defer limits.Pause()()
	return c.AskPassword(prompt)
}

// trySudo runs a command that does nothing, with a password unless that is empty.
func (c *conn) trySudo(ctx context.Context, password string) error {
	command, first, err := c.asRoot([]string{"true"}, password)
	if err != nil {
		return err
	}
	command = strings.Replace(command, "exec ", "exec env LC_ALL=C ", 1) // sudo translates its messages

	began := limits.Now()
	s, err := c.session(ctx)
	if err != nil {
		return lost(c.cfg.Name, "open session", err)
	}
	defer c.release()
	defer s.Close()

	// Send only the password. If it is wrong, sudo then reads EOF.
	s.Stdin = strings.NewReader(strings.SplitAfter(first, "\n")[0])
	out := &buffer{maxBytes: maxStderr, full: make(chan struct{})}
	s.Stdout, s.Stderr = out, out
	waiting, stop := until(ctx, out.full)
	defer stop()
	_, err = await(waiting, func() (struct{}, error) { return struct{}{}, s.Run(command) }, func(struct{}) {})

	var exit *ssh.ExitError
	switch {
	case out.isFull():
		return loginOutputError(c.cfg.Name, "sudo")
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return cutShort(ctx, c.cfg.Name, "sudo", began)
	case !errors.As(err, &exit):
		return lost(c.cfg.Name, "sudo", err)
	case strings.Contains(string(out.Bytes()), "must have a tty"):
		return Errorf(c.cfg.Name, "user %s cannot become root because sudo requires a terminal: put %q into /etc/sudoers.d/quorate there",
			c.cfg.User, "Defaults:"+c.cfg.User+" !requiretty")
	case exit.ExitStatus() == 127: // command not found
		return Errorf(c.cfg.Name, "user %s cannot become root: %s: install sudo there, or set ssh.user: root", c.cfg.User,
			lastLine(string(out.Bytes())))
	}
	return sudoDeclined(lastLine(string(out.Bytes())))
}
