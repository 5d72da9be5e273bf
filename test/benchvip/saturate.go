package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// busyPerCore is the number of CPU-bound processes per core.
const busyPerCore = 2

// saturate keeps all cores busy, and counts the failovers of all contenders side by side.
func saturate(contenders []contender, most time.Duration) error {
	var pairs [][2]*process
	for _, c := range contenders {
		b, err := newBed()
		if err != nil {
			return err
		}
		defer b.close()
		b.nice = c.nice
		pair, err := b.pair(c)
		if err != nil {
			return err
		}
		if !soon(b.settled) {
			return fmt.Errorf("%s at %v does not settle\nhost 0: %s\nhost 1: %s", c.name, c.advert, &pair[0].log, &pair[1].log)
		}
		pairs = append(pairs, pair)
	}
	time.Sleep(2 * time.Second)
	for range busyPerCore * runtime.NumCPU() {
		cmd := exec.Command("sh", "-c", "while :; do :; done")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL} // like separate services
		if err := cmd.Start(); err != nil {
			return err
		}
		defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	}
	fmt.Fprintf(os.Stderr, "%d processes compute on %d cores for %v\n", busyPerCore*runtime.NumCPU(), runtime.NumCPU(), most)
	begun := time.Now()
	for left := most; left > 0; left = most - time.Since(begun) {
		time.Sleep(min(left, time.Minute))
		fmt.Fprintf(os.Stderr, "%v\n", time.Since(begun).Round(time.Second))
	}
	fmt.Printf("| | adverts | niceness | moves in %v with %d busy processes on %d cores |\n|---|--:|--:|--:|\n", most,
		busyPerCore*runtime.NumCPU(), runtime.NumCPU())
	for i, c := range contenders {
		moves := 0
		for _, p := range pairs[i] {
			p.kill()
			moves += took(p.log.String())
		}
		fmt.Printf("| %s | %v | %s | %d |\n", c.name, c.advert, c.nice, moves-1) // the first takeover is the start
	}
	return nil
}

// took counts the takeovers in a router's log.
func took(log string) int {
	return strings.Count(log, "to=active") + strings.Count(log, "Entering MASTER STATE")
}
