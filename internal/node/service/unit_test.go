package service

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/node/host"
)

// The strict option is dropped only if systemd does not know it.
func TestLenient(t *testing.T) {
	check := append(Service{Name: "a"}.VerifyUnit(), Service{Name: "b"}.VerifyUnit()[2:]...)
	output := func(text string) error {
		return fmt.Errorf("wrapped: %w", &host.ExitError{Host: "cp1", Code: 1, Stderr: text})
	}
	if got := Lenient(check, output("systemd-analyze: unrecognized option '--recursive-errors=no'\n")); slices.Contains(got, strict) ||
		len(got) != len(check)-2 || !slices.Contains(check, strict) {
		t.Errorf("%q", got)
	}
	for _, err := range []error{nil, errors.New("lost"), output("a.service:3: Unknown key name 'Foo' in section 'Service', ignoring.")} {
		if got := Lenient(check, err); got != nil {
			t.Errorf("%v: %q", err, got)
		}
	}
	if got := Lenient([]string{"nginx", "-t"}, output("unrecognized option '--recursive-errors=no'")); got != nil {
		t.Errorf("%q", got)
	}
}
