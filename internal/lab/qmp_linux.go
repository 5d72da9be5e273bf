package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"time"
)

// monitor returns the path of a VM's QMP socket.
func (l *Lab) monitor(host string) string { return filepath.Join(l.hostDir(host), "monitor") }

// order sends a QMP command to a VM: system_powerdown presses its power button, and stop and cont pause and resume its CPUs.
func (l *Lab) order(host, command string) error {
	conn, err := net.DialTimeout("unix", l.monitor(host), 5*time.Second)
	if err != nil {
		return fmt.Errorf("%s: connect to its QEMU monitor: %w", host, err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	in, out := json.NewDecoder(conn), json.NewEncoder(conn)
	var greeting struct{ QMP *struct{} }
	if err := in.Decode(&greeting); err != nil || greeting.QMP == nil {
		return fmt.Errorf("%s: no greeting from its QEMU monitor: %w", host, err)
	}
	for _, c := range []string{"qmp_capabilities", command} {
		if err := out.Encode(map[string]string{"execute": c}); err != nil {
			return fmt.Errorf("%s: send %s: %w", host, c, err)
		}
		for {
			var answer struct {
				Event  string
				Return *struct{}
				Error  *struct{ Desc string }
			}
			if err := in.Decode(&answer); err != nil {
				return fmt.Errorf("%s: send %s: %w", host, c, err)
			}
			if answer.Error != nil {
				return fmt.Errorf("%s: send %s: %w", host, c, errors.New(answer.Error.Desc))
			}
			if answer.Return != nil {
				break
			}
		}
	}
	return nil
}
