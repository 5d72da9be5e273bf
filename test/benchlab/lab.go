package benchlab

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/lab"
)

// Lab is a running lab, and the quorate binary under test.
type Lab struct {
	*lab.Lab
	Binary  string
	Startup time.Duration // how long `lab up` took
}

// Kubernetes returns the version to measure.
func Kubernetes() string {
	return cmp.Or(os.Getenv("QUORATE_E2E_KUBERNETES"), artifact.DefaultKubernetes)
}

// With creates a lab, calls use, and removes the lab, even if ctx has ended.
func With(ctx context.Context, quorate, dir string, controlPlanes, workers int, use func(*Lab) error) error {
	const name = "bench"
	r, err := Run(ctx, nil, quorate, "lab", "up", name, "--dir", dir,
		fmt.Sprint("--control-planes=", controlPlanes), fmt.Sprint("--workers=", workers))
	if err != nil {
		return err
	}
	defer func() {
		if err := lab.Down(context.WithoutCancel(ctx), name); err != nil {
			Logf("%v", err)
		}
	}()
	l := &Lab{Binary: quorate, Startup: r.Took}
	if l.Lab, err = lab.Open(name); err != nil {
		return err
	}
	if err := l.Set("version", Kubernetes()); err != nil {
		return err
	}
	return use(l)
}

// Quorate runs a quorate command with the lab's cluster file.
func (l *Lab) Quorate(ctx context.Context, args ...string) (Result, error) {
	return Run(ctx, nil, l.Binary, append(args, "-f", l.File)...)
}

// Apply applies the cluster file. The output is JSON events.
func (l *Lab) Apply(ctx context.Context, flags ...string) (Result, error) {
	return l.Quorate(ctx, append([]string{"apply", "--yes", "--output=json"}, flags...)...)
}

// Shell runs a script on a host.
func (l *Lab) Shell(ctx context.Context, host, script string) error {
	var out strings.Builder
	if err := l.Exec(ctx, host, []string{"sh", "-euc", script}, nil, &out, &out); err != nil {
		return fmt.Errorf("%w: %s", err, Tail(out.String()))
	}
	return nil
}

// Address returns a host's address, or "invalid IP" if the lab has no such host.
func (l *Lab) Address(host string) string {
	h, _ := l.Host(host)
	return h.Address.String()
}

// Set changes a key of spec.kubernetes in the cluster file.
func (l *Lab) Set(key, value string) error {
	return l.Replace(`(kubernetes: \{.*\b`+key+`: )[^,}]+`, "${1}"+value)
}

// Replace edits the cluster file. It is an error if the pattern does not match.
func (l *Lab) Replace(pattern, with string) error {
	text, err := os.ReadFile(l.File)
	if re := regexp.MustCompile(pattern); re.Match(text) {
		return os.WriteFile(l.File, re.ReplaceAll(text, []byte(with)), 0o600)
	}
	return cmp.Or(err, fmt.Errorf("%s does not match %s", l.File, pattern))
}
