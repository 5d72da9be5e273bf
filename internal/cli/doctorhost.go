package cli

import (
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/check/doctor"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/adopt"
)

// oneHost holds the options of `doctor --host`.
type oneHost struct {
	login string
	ssh   spec.SSH
}

func (o *oneHost) flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.login, "host", "", "start with the host [USER@]ADDRESS[:PORT], without a cluster file")
	sshFlags(cmd.Flags(), &o.ssh)
}

// sshFlags adds the flags that stand in for spec.ssh in a command without a cluster file.
func sshFlags(f *pflag.FlagSet, ssh *spec.SSH) {
	f.StringVar(&ssh.KeyFile, "ssh-key", "", "the private key, like spec.ssh.keyFile")
	f.StringVar(&ssh.PasswordFile, "ssh-password-file", "", "the file that holds the SSH password, like spec.ssh.passwordFile")
	f.StringVar(&ssh.KnownHostsFile, "ssh-known-hosts", "", "the known hosts file, like spec.ssh.knownHostsFile")
	f.StringVar(&ssh.Jump, "ssh-jump", "", "the jump host as [user@]host[:port], like spec.ssh.jump")
	f.StringVar(&ssh.JumpPasswordFile, "ssh-jump-password-file", "", "the file that holds the jump host's password, like "+
		"spec.ssh.jumpPasswordFile")
	f.StringVar(&ssh.SudoPasswordFile, "sudo-password-file", "", "the file that holds the sudo password, like spec.ssh.sudoPasswordFile")
}

func (o *oneHost) isRequested(cmd *cobra.Command) bool {
	return cmd.Flags().Changed("host") || o.ssh != spec.SSH{}
}

func (o *oneHost) diagnose(cmd *cobra.Command, t *target, f form) error {
	switch {
	case !cmd.Flags().Changed("host"):
		return usageError{errors.New("the SSH flags need --host; a cluster file has these settings in spec.ssh")}
	case cmd.Flags().Changed("file"):
		return usageError{errors.New("pass either --host or --file")}
	}

	user, address, port, err := loginOf(o.login)
	if err != nil {
		return usageError{err}
	}
	o.ssh.User = user
	o.ssh.Port = port

	t.identifyBy(address)
	h := t.reach(cmd, o.ssh, spec.Host{Name: address, Address: address})
	t.models = []host.Endpoint{{Name: address, Address: address}}
	defer h.Close()

	state, err := hoststate.Read(cmd.Context(), h)
	if err != nil {
		return err
	}
	r := doctor.JudgeHost(state)
	if r.OK() {
		r = o.widen(cmd, t, adopt.Seed{Address: address, Host: h}, r)
	}
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	return f.findings(cmd, r.Text(), "doctor", r, r.OK())
}
