package observe

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// Members that are not in the file are found at their peer addresses, if the list was read with quorum and they have their own name and
// address.
func TestStrangers(t *testing.T) {
	o := observetest.Three(t) // cp1 to cp3 at 192.0.2.1 to 3
	members := map[model.HostID]etcd.Member{}
	for name, url := range map[string]string{
		"cp1": "https://192.0.2.1:2380", "cp4": "https://192.0.2.4:2380", "cp6": "https://[2001:db8::6]:2380",
		"renamed": "https://192.0.2.2:2380", // cp2 under an old name, which is already connected
		"unclear": "",
	} {
		members[model.HostID(name)] = etcd.Member{Name: name, PeerURLs: []string{url}}
	}
	members["192.0.2.5"] = etcd.Member{PeerURLs: []string{"https://192.0.2.5:2380"}} // never started
	for _, c := range []struct {
		view EtcdView
		want []string
	}{
		{EtcdView{Members: members, Agreed: true}, []string{"cp4 192.0.2.4", "cp6 2001:db8::6"}},
		{EtcdView{Members: members}, nil},
		{EtcdView{Members: members, Agreed: true, Err: errors.New("no list")}, nil},
	} {
		var got []string
		for _, d := range c.view.Orphans(o.File) {
			got = append(got, fmt.Sprint(d.Name, " ", d.Address))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("strangers (agreed: %v, error: %v): %v, want %v", c.view.Agreed, c.view.Err, got, c.want)
		}
	}
}
