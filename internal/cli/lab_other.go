//go:build !linux

package cli

import "github.com/spf13/cobra"

// labCommands returns no commands, because lab hosts are systemd-nspawn containers, which need Linux.
func labCommands() []*cobra.Command { return nil }
