package clone

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
)

// An adopted certificate that lacks an address gains it once, and keeps the others.
func TestRenewedForAnAddress(t *testing.T) {
	now := time.Now()
	shared := pkitest.Keys(t)
	cert, key := pkitest.Issue(t, shared, want("etcd", "10.0.0.11"), now)
	found, certs := map[string]File{"/k/a.pem": {Text: cert}, "/k/a.key": {Text: key}}, map[string]string{"/k/a.pem": "/k/a.key"}
	moved := pki.Cert{Path: "/k/a.pem", OnlyEnd: true, IPs: []string{"10.0.1.11"}}
	files, err := Renewed(found, certs, shared, now, moved)
	if err != nil || len(files) != 2 {
		t.Fatal(len(files), err)
	}
	is, err := pki.Inspect(files[1].Content, shared.CA.Cert)
	if why := pki.Explain(is, want("etcd", "10.0.0.11").WithSANs("10.0.1.11"), now); err != nil || why != "" {
		t.Error(err, why)
	}
	found["/k/a.pem"] = File{Text: files[1].Content}
	if files, err = Renewed(found, certs, shared, now, moved); err != nil || len(files) > 0 {
		t.Errorf("%d files are issued again: %v", len(files), err)
	}
}

// reshuffled has a control plane node and a worker that have swapped addresses, and a second control plane node with a new one.
var reshuffled = Moves{Ports: []string{"6443", "2379", "2380"}, All: []Move{
	{Name: "cp1", From: []string{"10.0.0.1"}, To: "10.0.0.2", Server: true},
	{Name: "w1", From: []string{"10.0.0.2"}, To: "10.0.0.1"},
	{Name: "cp2", From: []string{"10.0.0.3", "fd00::3"}, To: "10.0.1.3", Server: true},
}}

func TestMovedConfig(t *testing.T) {
	cp1, w1 := reshuffled.All[0], reshuffled.All[1]
	v6 := Move{From: []string{"fd00::1"}, To: "fd00::65", Server: true}
	for _, c := range []struct {
		own        Move
		text, want string
	}{
		{cp1, "ETCD_LISTEN_METRICS_URLS=http://10.0.0.1:2381,http://10.0.0.11:2381",
			"ETCD_LISTEN_METRICS_URLS=http://10.0.0.2:2381,http://10.0.0.11:2381"},
		{cp1, "--initial-cluster=10.0.0.1=https://10.0.0.1:2380,10.0.0.3=https://10.0.0.3:2380",
			"--initial-cluster=10.0.0.2=https://10.0.0.2:2380,10.0.1.3=https://10.0.1.3:2380"},
		{cp1, "--bind-address=10.0.0.1 --service-account-issuer https://10.0.0.1:6443 --etcd-servers=https://10.0.0.1:2379",
			"--bind-address=10.0.0.2 --service-account-issuer https://10.0.0.1:6443 --etcd-servers=https://10.0.0.2:2379"},
		{cp1, "image: 10.0.0.1:5000/etcd\n10.0.0.3:80 10.0.0.1-a", "image: 10.0.0.1:5000/etcd\n10.0.0.3:80 10.0.0.1-a"},
		{w1, "address: \"10.0.0.2\"\nserver: https://10.0.0.1:6443", "address: \"10.0.0.1\"\nserver: https://10.0.0.2:6443"},
		{Move{}, "--node-ip=10.0.0.1 --master=https://10.0.0.1:6443", "--node-ip=10.0.0.1 --master=https://10.0.0.2:6443"},
		{v6, "--node-ip=fd00:0::1,fd00::11 https://[fd00::1]:2379", "--node-ip=fd00::65,fd00::11 https://[fd00::65]:2379"},
	} {
		m := reshuffled
		m.Own = c.own
		if got := m.Config(c.text); got != c.want || m.Config(got) != got {
			t.Errorf("%s\nbecomes\n%s\nand then\n%s", c.text, got, m.Config(got))
		}
	}
}

func TestMovedHostsFile(t *testing.T) {
	const managed = "# BEGIN quorate\n10.0.0.3 cp2\n# END quorate\n"
	const text = "# 10.0.0.1 cp1\n10.0.0.1  cp1.cluster.local cp1\n10.0.0.2\tW1 # 10.0.0.2\n10.0.0.1  api.example\n10.0.0.11 cp11\n" + managed
	const want = "# 10.0.0.1 cp1\n10.0.0.2  cp1.cluster.local cp1\n10.0.0.1\tW1 # 10.0.0.2\n10.0.0.2  api.example\n10.0.0.11 cp11\n" + managed
	if got := reshuffled.HostsFile(text); got != want || reshuffled.HostsFile(got) != got {
		t.Errorf("it becomes\n%s\nand then\n%s", got, reshuffled.HostsFile(got))
	}
}

func TestMovedEntryThatTheBlockHasToo(t *testing.T) {
	const managed = "# BEGIN quorate\n10.0.0.3 cp2\n# END quorate\n"
	if got := reshuffled.HostsFile("10.0.0.3 cp2\n" + managed + "10.0.0.3 cp2\n"); got != "10.0.1.3 cp2\n"+managed+"10.0.1.3 cp2\n" {
		t.Errorf("it becomes\n%s", got)
	}
}

func TestMoveKeepsTokensValidAndImagesFound(t *testing.T) {
	m := Moves{Own: reshuffled.All[0]}
	for _, kept := range []string{
		"- --api-audiences=\n    - ",
		"--api-audiences=vault,https://10.0.0.1:6443 ",
		"- --service-account-issuer\n    - https://10.0.0.1:6443\n    - ",
		"--service_account_issuer \\\n  https://10.0.0.1:6443 ",
		`"--service-account-issuer", "https://10.0.0.1:6443", "`,
		`"--service-account-issuer=https://10.0.0.1:6443","`,
		`{"image":"10.0.0.1:5000/etcd","command":["`,
	} {
		if got := m.Config(kept + "--bind-address=10.0.0.1"); got != kept+"--bind-address=10.0.0.2" {
			t.Errorf("%s\nbecomes\n%s", kept, got)
		}
	}
}
