package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// machineSettings are minimum values for kernel limits that all containers share, and that several Kubernetes nodes would exceed.
var machineSettings = map[string]int{
	"fs/inotify/max_user_instances":  4096,
	"fs/inotify/max_user_watches":    524288,
	"net/netfilter/nf_conntrack_max": 131072,
}

// loadModules loads the kernel modules that containers need and cannot load. The preflight checks report a missing br_netfilter.
func loadModules(ctx context.Context) error {
	const filter = "net/bridge/bridge-nf-call-"
	if _, err := readSetting("net/netfilter/nf_conntrack_max"); err != nil {
		run(ctx, nil, "modprobe", "nf_conntrack")
	}
	if _, err := readSetting(filter + "iptables"); err == nil {
		return nil
	}
	run(ctx, nil, "modprobe", "br_netfilter")
	// Loading it would subject all of this machine's bridges to its firewall. Containers have their own copies of these settings.
	for _, family := range []string{"iptables", "ip6tables", "arptables"} {
		if err := writeSetting(filter+family, 0); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// hasSwap reports whether this machine has swap, which the kubelets in its containers see.
func hasSwap() bool {
	text, _ := os.ReadFile("/proc/swaps")
	return strings.Count(string(text), "\n") > 1
}

func savedSettings() string { return filepath.Join(stateRoot, "settings.json") }

// raiseSettings raises the limits and saves their old values. The caller holds the global lock.
func raiseSettings() error {
	saved := map[string]int{}
	if err := readJSON(savedSettings(), &saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	raise := map[string]int{}
	for key, least := range machineSettings {
		now, err := readSetting(key)
		if errors.Is(err, fs.ErrNotExist) {
			continue // this kernel does not have it
		}
		if err != nil {
			return err
		}
		if now < least {
			saved[key], raise[key] = now, least
		}
	}
	if err := writeJSON(savedSettings(), saved); err != nil { // first, or a crash would lose them
		return err
	}
	for key, value := range raise {
		if err := writeSetting(key, value); err != nil {
			return err
		}
	}
	return nil
}

// restoreSettings restores the old limits, except those that someone else has changed since. The caller holds the global lock, and no lab
// is left.
func restoreSettings() error {
	saved := map[string]int{}
	if err := readJSON(savedSettings(), &saved); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	for key, was := range saved {
		if now, err := readSetting(key); err != nil || now != machineSettings[key] {
			continue
		}
		if err := writeSetting(key, was); err != nil {
			return err
		}
	}
	return os.Remove(savedSettings())
}

func readSetting(key string) (int, error) {
	text, err := os.ReadFile("/proc/sys/" + key)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

func writeSetting(key string, value int) error {
	if err := os.WriteFile("/proc/sys/"+key, []byte(strconv.Itoa(value)), 0); err != nil {
		return fmt.Errorf("set %s: %w", strings.ReplaceAll(key, "/", "."), err)
	}
	return nil
}
