package etcd

import "encoding/json"

// PeerAddresses returns the addresses of the members that the database lists.
func (d *Database) PeerAddresses() (addresses []string, err error) {
	err = d.Each("members", func(_, value []byte) error {
		var m struct{ PeerURLs []string }
		err := json.Unmarshal(value, &m)
		for _, u := range m.PeerURLs {
			addresses = append(addresses, HostOf(u))
		}
		return err
	})
	return addresses, err
}

// ClusterVersion returns the version of the cluster that the database came from, such as 3.5.0, or "" if it is not recorded.
func (d *Database) ClusterVersion() (version string) {
	_ = d.Each("cluster", func(key, value []byte) error {
		if string(key) == "clusterVersion" {
			version = string(value)
		}
		return nil
	})
	return version
}
