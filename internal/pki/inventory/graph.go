package inventory

import (
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// graph holds units by name, and files by path.
type graph map[string]source

// source is a unit or file that may refer to files.
type source struct {
	File
	refs    []reference
	servers []string
}

type reference struct{ setting, path string }

// service collects what a unit refers to, directly or through other files. The files that systemd has already turned into its command
// line lead no further.
func (g graph) service(unit string) Service {
	s := Service{Name: unit}
	visited, bootstrap := map[string]bool{}, map[string]bool{}
	var named []Credential
	isEtcd := false

	for queue := []string{unit}; len(queue) > 0; queue = queue[1:] {
		from := g[queue[0]]
		s.servers = append(s.servers, from.servers...)
		for _, cred := range g.credentials(from) {
			cred.ForBootstrap = bootstrap[from.Path]
			named = append(named, cred)
		}

		for _, ref := range from.refs {
			isEtcd = isEtcd || peerCertSetting.MatchString(ref.setting)
			to, ok := g[ref.path]
			if !ok || visited[ref.path] {
				continue
			}
			visited[ref.path] = true

			to.isUnit = ref.setting == "unit" || ref.setting == "environment"
			to.Bootstrap = strings.HasSuffix(ref.setting, "bootstrap-kubeconfig")
			bootstrap[ref.path] = to.Bootstrap
			to.isConfig = strings.HasPrefix(ref.setting, "--config") || ref.setting == "etcd_config_file"
			to.hasSecret = to.hasSecret || strings.HasSuffix(ref.setting, "-auth-file") // tokens or passwords, as plain CSV
			s.Files = append(s.Files, to.File)
			if ref.setting != "unit" {
				queue = append(queue, ref.path)
			}
		}
	}

	for _, cred := range named {
		if !isEtcd || !cred.forEtcdctl { // installers keep etcdctl's variables in etcd's environment file
			s.addCredential(cred)
		}
	}
	return s
}

func (s *Service) addCredential(cred Credential) {
	same := func(c Credential) bool {
		return c.Path == cred.Path && c.Key == cred.Key && c.InKubeconfig == cred.InKubeconfig
	}
	if !slices.ContainsFunc(s.Credentials, same) {
		s.Credentials = append(s.Credentials, cred)
	}
}

var (
	// certSetting leaves out --service-account-key-file, which takes only the public key from a certificate.
	certSetting = regexp.MustCompile(`cert|crt`)
	// peerCertSetting is a flag or variable that only etcd has.
	peerCertSetting = regexp.MustCompile(`^(--?peer-cert-file|etcd_peer_cert_file)$`)
	// roleWords distinguish the settings for a certificate and its key, as in tlsCertFile and tlsPrivateKeyFile.
	roleWords = regexp.MustCompile(`certificate|cert|crt|private|key|file|path|[^a-z]`)
)

// credentials pairs the certificates and keys that one unit or file names.
func (g graph) credentials(from source) []Credential {
	all := embedded(from.File)

	var certs lists.Groups[string, string]
	keys := map[string][]string{}
	for _, ref := range from.refs {
		purpose := roleWords.ReplaceAllString(ref.setting, "")
		switch f := g[ref.path]; {
		case certSetting.MatchString(ref.setting) && pki.IsLeaf(f.Certs):
			certs.Add(purpose, f.Path)
		case f.HasKey:
			keys[purpose] = append(keys[purpose], f.Path)
		}
	}

	for purpose, paths := range certs.All() {
		for i, path := range paths {
			cred := Credential{Path: path, PEM: g[path].Certs, InKubeconfig: from.Kubeconfig != nil, forEtcdctl: purpose == "etcdctl"}
			if len(keys[purpose]) == len(paths) && !g[path].HasKey {
				cred.Key = keys[purpose][i]
			}
			all = append(all, cred)
		}
	}
	return all
}

// embedded returns the client certificate in a kubeconfig, if there is one.
func embedded(f File) []Credential {
	cert := edit.InUse(f.Kubeconfig, edit.ClientCertData)
	if len(pki.Certificates(cert)) == 0 {
		return nil
	}

	cred := Credential{Path: f.Path, PEM: cert, InKubeconfig: true}
	if conf, err := edit.ReadKubeconfig(string(f.Kubeconfig)); err == nil && conf.Get(edit.ClientKeyData) != "" {
		cred.Key = f.Path
	}
	return []Credential{cred}
}
