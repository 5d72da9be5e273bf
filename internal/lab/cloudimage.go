package lab

import (
	"fmt"
	"path/filepath"
	"strings"
)

// cloudImageUser replaces the name of an image's default user, which differs between distributions.
const cloudImageUser = "lab"

// chooseCloudImage has the VMs boot from the image that o names, if any.
func chooseCloudImage(hosts []Host, o Options) error {
	if o.CloudImage == "" {
		return nil
	}

	changesImage := o.Cloud || o.SELinux || len(o.Packages) > 0
	hasIPv6 := o.IP != "" && o.IP != "4"
	if o.Machines == 0 || changesImage || hasIPv6 {
		return fmt.Errorf("lab %s: --cloud-image needs --vm, and does not work with --cloud, --selinux, --packages or IPv6", o.Name)
	}

	file, err := filepath.Abs(o.CloudImage)
	for i := range o.Machines {
		hosts[i].CloudImage = file
	}
	return err
}

// cloudImageUserData takes the authorized key, and the host's private key.
const cloudImageUserData = `#cloud-config
user: {name: ` + cloudImageUser + `}
ssh_authorized_keys: [%q]
ssh_keys: {ed25519_private: %q}
disable_root: false
manage_etc_hosts: true
locale: false
`

// cloudImageNetwork is in version 1 of cloud-init's format, which all of its renderers support.
const cloudImageNetwork = `version: 1
config:
- type: physical
  name: eth0
  mac_address: %q
  subnets: [{type: static, address: %s/24, gateway: %s, dns_nameservers: [%[3]s]}]
`

// noCloudSeed returns the files of the disk from which cloud-init configures a host.
func (l *Lab) noCloudSeed(h Host, hostKey, authorized string) []imageFile {
	return []imageFile{
		{"meta-data", fmt.Sprintf("instance-id: %s-%s\nlocal-hostname: %[2]s\n", l.Name, h.Name), 0o600},
		{"user-data", fmt.Sprintf(cloudImageUserData, strings.TrimSpace(authorized), hostKey), 0o600},
		{"network-config", fmt.Sprintf(cloudImageNetwork, l.macAddress(h), h.Address, l.Gateway()), 0o600},
	}
}

func (l *Lab) macAddress(h Host) string {
	return fmt.Sprintf("52:54:00:71:%02x:%02x", l.Subnet, h.Address.As4()[3])
}
