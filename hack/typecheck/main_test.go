package main

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestFindsWhatOnlyAnotherPlatformLacks(t *testing.T) {
	t.Chdir(t.TempDir())
	testenv.WriteFile(t, "go.mod", "module m\ngo 1.26", 0o644)
	testenv.WriteFile(t, "m.go", `package m; import "syscall"; func f() { syscall.EpollCreate1(0) }`, 0o644)

	t.Setenv("GOOS", "linux")
	testenv.Check(t, check([]string{"."}))
	t.Setenv("GOOS", "darwin")
	testenv.Contains(t, fmt.Sprint(check([]string{"."})), "undefined: syscall.EpollCreate1")
}
