package units

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/lb/lint"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
)

// Certificate describes the first certificate in a file that a component uses.
type Certificate struct {
	Path    string    `json:"path"`
	Subject string    `json:"subject"`
	Issuer  string    `json:"issuer"`
	Names   []string  `json:"names"` // DNS names and addresses
	Key     string    `json:"key"`   // such as RSA-2048
	Until   time.Time `json:"until"`
	CA      bool      `json:"ca"`
	Problem string    `json:"problem,omitempty"`
	text    []byte
}

func certificate(path string, text []byte) Certificate {
	c := Certificate{Path: path, Names: []string{}, text: text}
	x, err := pki.First(text)
	if err != nil {
		c.Problem = err.Error()
		return c
	}
	c.Subject, c.Issuer, c.Until, c.CA = x.Subject.String(), x.Issuer.String(), x.NotAfter, pki.IsCA(x)
	c.Names = append(c.Names, x.DNSNames...)
	for _, ip := range x.IPAddresses {
		c.Names = append(c.Names, ip.String())
	}
	c.Key = strings.Replace(pki.AlgorithmOf(x.PublicKey), "-P", "-P-", 1) // the released JSON format has ECDSA-P-256
	return c
}

// readFiles parses the output of files.sh.
func (h *Host) readFiles(a host.Reply) {
	for _, part := range a.Names() {
		kind, p, _ := strings.Cut(part, " ")
		body, _ := a.Part(part)
		switch kind {
		case "cert":
			if c := certificate(p, body); len(body) > 0 { // empty if the file has only a public key
				h.Certs = append(h.Certs, c)
			}
		case "conf":
			h.Confs = append(h.Confs, readKubeconfig(p, string(body)))
		case "v2":
			h.v2 = etcd.DescribeV2(string(body))
		case "balancer":
			h.Balancers = append(h.Balancers, h.balancer(p, string(body)))
		}
	}
	for l := range strings.Lines(a.Text("keys")) {
		if w := strings.Fields(l); len(w) == 4 {
			h.Keys = append(h.Keys, Key{Path: w[0], Mode: w[1], Owner: w[2], digest: w[3]})
		}
	}
}

func readKubeconfig(path, text string) Kubeconfig {
	k, err := edit.ReadKubeconfig(text)
	if err != nil {
		return Kubeconfig{Path: path, Problem: err.Error()}
	}
	return Kubeconfig{Path: path, Server: k.Get(edit.Server)}
}

func (h Host) balancer(path, text string) Balancer {
	b := Balancer{Path: path, Pools: []Pool{}}
	for _, s := range h.Services {
		if s.config() == path {
			b.Unit = s.Unit
		}
	}
	read, err := edit.ReadBalancer(text)
	if err != nil {
		b.Problem = err.Error()
		return b
	}
	b.Kind = read.Kind()
	for _, p := range read.Pools() {
		one := Pool{Name: p.Name, Servers: []string{}, listen: p.Listen}
		for _, s := range p.Servers {
			one.Servers = append(one.Servers, s.Address)
			if s.Down {
				one.Down = append(one.Down, s.Address)
			}
		}
		b.Pools = append(b.Pools, one)
	}
	if f, err := lint.Lint(path, []byte(text), lint.Known{}); err == nil {
		for _, finding := range f.Findings {
			b.Notes = append(b.Notes, fmt.Sprintf("line %d: %s", finding.Line, finding.Problem))
		}
	}
	return b
}
