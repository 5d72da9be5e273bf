package notify

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// States of a service, to be sent with Send.
const (
	Ready = "READY=1"
	Alive = "WATCHDOG=1"
)

// Reloading announces a reload, which Ready completes. Type=notify-reload requires the monotonic time with it.
func Reloading() string {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)
	return fmt.Sprintf("RELOADING=1\nMONOTONIC_USEC=%d", now.Nano()/1000)
}

// Status returns the notification that sets the line in systemctl status.
func Status(line string) string { return "STATUS=" + line }

// MainPID announces that this is now the service's main process.
func MainPID() string { return fmt.Sprintf("MAINPID=%d", os.Getpid()) }

// Send notifies systemd. Without systemd it does nothing.
func Send(states ...string) error {
	name := os.Getenv("NOTIFY_SOCKET")
	if name == "" {
		return nil
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		return err
	}
	defer c.Close()
	var text string
	for _, s := range states {
		text += s + "\n"
	}
	_, err = c.Write([]byte(text))
	return err
}

// Watchdog returns how often to send Alive: half of systemd's timeout, or 0 if the watchdog is off.
func Watchdog() time.Duration {
	usec, err := strconv.ParseInt(os.Getenv("WATCHDOG_USEC"), 10, 64)
	if pid := os.Getenv("WATCHDOG_PID"); err != nil || usec <= 0 || pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return 0
	}
	return time.Duration(usec) * time.Microsecond / 2
}
