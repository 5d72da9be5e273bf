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
