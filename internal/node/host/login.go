package host

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// refusal is an error that means that the user may not log in.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// login connects as the user in c. If root is refused, it tries the user that the SSH configuration specifies for the host.
func login(ctx context.Context, c Config) (*conn, error) {
	n, err := connect(ctx, c)
	if c.own.user == "" {
		return n, err
	}
	if err == nil && !c.via {
		if err = n.takesCommands(ctx); err != nil {
			n.close()
		}
	}
	var refused refusal
	switch {
	case err == nil:
		return n, nil
	case !errors.As(err, &refused):
		return nil, err
	}
	second := c
	second.User, second.own.user = c.own.user, ""
	n, other := connect(ctx, second)
	if errors.As(other, &refused) {
		return nil, Errorf(c.Name, "%s; and %w", Reason(other, c.Name), refusal{errors.New(Reason(err, c.Name))})
	}
	return n, other
}

// loginAsPattern matches the message with which cloud images respond to any command from root.
var loginAsPattern = regexp.MustCompile(`[Pp]lease login as the user "?([\w.-]+)"?`)

// suggestedUser returns the user that a host's output suggests instead of root, or "".
func suggestedUser(output []byte) string {
	if m := loginAsPattern.FindSubmatch(output[:min(len(output), maxNoise)]); m != nil {
		return string(m[1])
	}
	return ""
}

// notRoot returns the error for a host that demands another user.
func (c Config) notRoot(user string) error {
	return &Error{Host: c.Name,
		Err: refusal{fmt.Errorf("it does not let %s run commands and asks for the user %s: set ssh.user: %s", c.User, user, user)}}
}

// takesCommands checks that the user may run commands. Some hosts let root log in only to say which user to use instead.
func (c *conn) takesCommands(ctx context.Context) error {
	s, err := c.session(ctx)
	if err != nil {
		return lost(c.cfg.Name, "open session", err)
	}
	defer c.release()
	defer s.Close()
	out, err := s.StdoutPipe()
	if err == nil {
		err = s.Start("echo " + marker)
	}
	if err != nil {
		return lost(c.cfg.Name, "open session", err)
	}
	defer context.AfterFunc(ctx, func() { s.Close() })()
	last := ""
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasSuffix(lines.Text(), marker) {
			return nil
		}
		if user := suggestedUser(lines.Bytes()); user != "" {
			return c.cfg.notRoot(user)
		}
		last = cmp.Or(lines.Text(), last)
	}
	if ctx.Err() != nil {
		return Errorf(c.cfg.Name, "open session: %w", ctx.Err())
	}
	return &Error{Host: c.cfg.Name, Err: refusal{fmt.Errorf("%s is not allowed to run commands there: %s", c.cfg.User, lastLine(last))}}
}
