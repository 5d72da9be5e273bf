package ownetcd

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/lists"
)

type process struct {
	name, client, peer string
	failing            bool
}

func (p process) Flag(name string) string {
	return map[string]string{"advertise-client-urls": p.client, "initial-advertise-peer-urls": p.peer}[name]
}

func (p process) Running() bool { return !p.failing }

func TestMembers(t *testing.T) {
	main := process{name: "main", client: "https://10.0.0.1:2379", peer: "https://10.0.0.1:2380"}
	events := process{name: "events", client: "https://10.0.0.1:2383", peer: "https://10.0.0.1:2382"}
	pod := process{name: "pod", client: "http://db-0.db:2379", peer: "http://db-0.db:2380"}
	failing := process{name: "failing", client: main.client, peer: main.peer, failing: true}
	direct, proxy := Cluster{Servers: []string{"https://10.0.0.2:2379," + main.client}}, Cluster{Servers: []string{"https://lb:23790"}}
	listed := Cluster{Servers: proxy.Servers, MemberURLs: []string{main.peer}}
	overridden := Cluster{Servers: proxy.Servers, Overrides: []string{"/events#https://10.0.0.2:2383;" + events.client}}
	for name, c := range map[string]struct {
		cluster Cluster
		all     []process
		want    string
	}{
		"member list":             {listed, []process{events, main}, "main"},
		"not a member":            {listed, []process{events, pod}, ""},
		"configuration file":      {listed, []process{events, {name: "file"}}, "file"},
		"client URL":              {direct, []process{pod, events, main}, "main"},
		"client port":             {Cluster{Servers: []string{"https://etcd.example:2379"}}, []process{events, main}, "main"},
		"only the other one runs": {direct, []process{events, failing}, "failing"},
		"leftover unit":           {direct, []process{failing, main}, "main"},
		"override":                {overridden, []process{events}, ""},
		"one behind a proxy":      {proxy, []process{main}, "main"},
		"two behind a proxy":      {proxy, []process{events, failing}, "events failing"},
	} {
		if got := strings.Join(lists.Map(Members(c.cluster, c.all), func(p process) string { return p.name }), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
