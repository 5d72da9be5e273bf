package testenv

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// Must returns a value, and panics on an error.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Check ends the test if any of the errors is not nil.
func Check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// Eventually polls until a check passes, or else ends the test with its last error.
func Eventually(t testing.TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	for end := time.Now().Add(limit); ; time.Sleep(100 * time.Millisecond) {
		if err := check(); err == nil {
			return
		} else if time.Now().After(end) {
			t.Fatalf("%s: not within %s: %v", what, limit, err)
		}
	}
}

// Until polls a condition that is cheap to check. Only the pauses count towards the limit, which allows for a machine that stalls.
func Until(t testing.TB, limit time.Duration, what string, holds func() bool) {
	t.Helper()
	const pause = 10 * time.Millisecond
	for left := limit; !holds(); left -= pause {
		if left <= 0 {
			t.Fatalf("%s: not within %s", what, limit)
		}
		time.Sleep(pause)
	}
}

// Contains fails the test for each part that is not in the text.
func Contains(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}
