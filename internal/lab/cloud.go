package lab

import (
	"fmt"
	"strings"
)

// cloudUser is the user to whom cloud-init gives the SSH key and sudo on Debian.
const cloudUser = "debian"

// cloudRecipe describes a VM like a typical cloud image, with a firewall that admits only SSH.
func cloudRecipe(release string) recipe {
	r := machineRecipe(release)
	r.Packages = append(r.Packages, "cloud-init", "netplan.io", "ufw", "unattended-upgrades")
	if release != "debian:11" { // there it is part of systemd
		r.Packages = append(r.Packages, "systemd-resolved")
	}
	r.Files = append(r.Files,
		// cloud-init reads its seed from disk, and queries no metadata service.
		imageFile{"/etc/cloud/cloud.cfg.d/99-quorate-lab.cfg",
			"datasource_list: [ NoCloud, None ]\nsystem_info: {network: {renderers: [netplan]}}\n", 0o644},
		imageFile{"/etc/systemd/system/cloud-init-local.service.d/quorate-lab.conf", "[Unit]\nAfter=quorate-lab-identity.service\n", 0o644})
	r.Enable = append(r.Enable, "systemd-resolved.service", "ufw.service")
	r.Run = []string{
		"ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf",
		"ufw allow 22/tcp; sed -i s/^ENABLED=no/ENABLED=yes/ /etc/ufw/ufw.conf",
	}
	return r
}

const userData = `#cloud-config
manage_etc_hosts: true
ssh_authorized_keys: [%q]
# The lab knows the host's key, and comes in as root.
ssh_deletekeys: false
ssh_genkeytypes: [ed25519]
disable_root: false
locale: false
`

const networkConfig = `version: 2
ethernets:
  lab:
    match: {driver: virtio_net}
    addresses: [%s/24]
    routes: [{to: 0.0.0.0/0, via: %[2]s}]
    nameservers: {addresses: [%[2]s]}
`

// cloudSeed returns the identity files of a host that cloud-init sets up.
func (l *Lab) cloudSeed(h Host, hostKey, authorized string) []imageFile {
	const seed = "/var/lib/cloud/seed/nocloud/"
	return []imageFile{
		{"/etc/hostname", h.Name + "\n", 0o644},
		{"/etc/ssh/ssh_host_ed25519_key", hostKey, 0o600},
		{seed + "meta-data", fmt.Sprintf("instance-id: %s-%s\nlocal-hostname: %[2]s\n", l.Name, h.Name), 0o600},
		{seed + "user-data", fmt.Sprintf(userData, strings.TrimSpace(authorized)), 0o600},
		{seed + "network-config", fmt.Sprintf(networkConfig, h.Address, l.Gateway()), 0o600},
	}
}
