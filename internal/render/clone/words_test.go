package clone

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/pki/pkitest"
)

// A host may have the same name as a key, a directory or a registry, and files may be named after a host.
func TestWordsStay(t *testing.T) {
	shared := pkitest.Keys(t)
	for _, c := range []struct {
		v             model.Component
		name          string
		text, becomes string
	}{
		{model.Kubelet, "cp1", "address: 10.0.0.11\ntlsCertFile: /k/cp1.pem\n", "address: 10.0.0.12\ntlsCertFile: /k/cp1.pem\n"},
		{model.Kubelet, "master", "authentication: {x509: {clientCAFile: /k/master/ca.pem}}\n", ""},
		{model.KubeProxy, "cp1", "hostnameOverride: \"cp1\"\n", "hostnameOverride: \"cp2\"\n"},
		{model.Containerd, "k8s", "sandbox_image = \"k8s.gcr.io/pause:3.2\"\nendpoint = [\"http://10.0.0.11:5000\"]\n", ""},
		{model.Containerd, "server", "server = \"https://registry\"\n", ""},
		{model.Containerd, "cp1", "  stream_server_address = \"10.0.0.11\"\n", "  stream_server_address = \"10.0.0.12\"\n"},
	} {
		p := pair
		p.From.Name = c.name
		files, err := p.Files(c.v, map[string]File{"/f": {Text: []byte(c.text)}}, nil, shared, time.Now())
		if c.becomes == "" {
			c.becomes = c.text
		}
		if err != nil || string(files[0].Content) != c.becomes {
			t.Errorf("%s, %s: %v\n%s", c.v, c.name, err, files[0].Content)
		}
	}
}

// A kubeconfig points to the new host only if that has an API server.
func TestKubeconfigLeads(t *testing.T) {
	now := time.Now()
	shared := pkitest.Keys(t)
	cert, key := pkitest.Issue(t, shared, want("system:node:server"), now)
	text, err := kubeconfig.Kubeconfig("c", "system:node:server", "https://10.0.0.11:6443", shared.CA.Cert, cert, key)
	if err != nil {
		t.Fatal(err)
	}
	for serves, server := range map[bool]string{true: "https://10.0.0.12:6443", false: "https://10.0.0.11:6443"} {
		p := pair
		p.From.Name, p.Serves = "server", serves
		files, err := p.Files(model.Kubelet, map[string]File{"/conf": {Text: text}}, nil, shared, now)
		if err != nil {
			t.Fatal(err)
		}
		conf, err := edit.ReadKubeconfig(string(files[0].Content))
		if err != nil || conf.Get(edit.Server) != server || !strings.Contains(conf.Text(), "system:node:cp2") {
			t.Errorf("%v\n%s", err, files[0].Content)
		}
	}
}

// The names of the kubernetes Service are preserved, even if the original host has one of them.
func TestServiceNamesStay(t *testing.T) {
	now := time.Now()
	shared := pkitest.Keys(t)
	c := want("kubernetes", "10.0.0.11")
	c.DNS = []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc"}
	cert, key := pkitest.Issue(t, shared, c, now)
	p := pair
	p.From.Name = "kubernetes"
	files, err := p.Files(model.APIServer, map[string]File{"/a.key": {Text: key}, "/a.pem": {Text: cert}}, nil, shared, now)
	if err != nil {
		t.Fatal(err)
	}
	c.IPs = append(slices.Clone(c.IPs), "10.0.0.12")
	if _, err := tls.X509KeyPair(files[1].Content, files[0].Content); err != nil {
		t.Error(err)
	}
	if is, err := pki.Inspect(files[1].Content, shared.CA.Cert); err != nil || !pki.Current(is, c, now) {
		t.Errorf("%v %s", err, pki.Explain(is, c, now))
	}
}
