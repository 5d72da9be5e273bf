package main

import (
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"quorate.dev/quorate/internal/lb/vip"
)

// runGuard is the watchdog process. It ignores signals and exits only after the watched process, because a service manager signals
// both.
func runGuard() {
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGUSR2, syscall.SIGPIPE)
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	if err := vip.Guard(log, os.NewFile(vip.GuardFD, "watched")); err != nil {
		log.Error("the watchdog is exiting", "error", err)
		os.Exit(1)
	}
}

// removeVIPs removes the virtual IPs after the service has stopped, for any reason.
func removeVIPs(path string) error {
	f, err := readFile(path)
	if err != nil {
		return err
	}
	there, err := vip.RemoveAddresses(f.VIPs)
	for _, a := range there {
		fmt.Println("removed:", a)
	}
	return err
}
