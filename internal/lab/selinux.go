package lab

import "fmt"

// selinuxRecipe is a virtual machine with what sets RHEL apart from Debian: SELinux, firewalld and NetworkManager.
// It boots in permissive mode, because the files of its identity are labelled only during the first boot.
func selinuxRecipe(release string) recipe {
	r := machineRecipe(release)
	r.Packages = append(r.Packages, "selinux-policy-default", "policycoreutils", "firewalld", "network-manager")
	r.Files = append(r.Files, imageFile{"/etc/systemd/system/quorate-lab-identity.service.d/labels.conf",
		"[Service]\nExecStart=restorecon -R /etc /root\n", 0o644})
	r.Enable = []string{"quorate-lab-identity.service", "NetworkManager.service", "firewalld.service", "ssh.service"}
	// Debian 12's policy denies firewalld its replies to firewall-cmd, among other things.
	r.Files = append(r.Files, imageFile{"/etc/selinux/quorate-lab.cil",
		"(allow firewalld_t unconfined_t (dbus (send_msg)))\n(typepermissive firewalld_t)\n", 0o644})
	r.Run = []string{"semodule -n -i /etc/selinux/quorate-lab.cil",
		"mount -t proc proc /proc; setfiles -F -e /proc /etc/selinux/default/contexts/files/file_contexts /"}
	return r
}

const connection = `[connection]
id=lab
type=ethernet

[match]
driver=virtio_net

[ipv4]
method=manual
address1=%s/24,%[2]s
dns=%[2]s

[ipv6]
method=link-local
`

// connectionFile is a host's network configuration for NetworkManager.
func (l *Lab) connectionFile(h Host) imageFile {
	return imageFile{"/etc/NetworkManager/system-connections/lab.nmconnection", fmt.Sprintf(connection, h.Address, l.Gateway()), 0o600}
}
