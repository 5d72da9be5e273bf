package benchlab

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// InNetwork opens a socket in a network namespace. The thread then returns to its own: if it ended instead, so would the processes
// that it has started with a parent-death signal.
func InNetwork[T any](network *os.File, open func() (T, error)) (none T, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return none, err
	}
	defer own.Close()
	if err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET); err != nil {
		return none, fmt.Errorf("enter the network namespace %s: %w", network.Name(), err)
	}
	defer func() {
		if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err) // other goroutines would run there
		}
	}()
	return open()
}
