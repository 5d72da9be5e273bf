package inspect

import (
	"bytes"
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
)

// takeFiles stores the frames of a reply that hold files in f, and returns the other frames.
func (f *Facts) takeFiles(answer host.Reply) map[string]string {
	frames := map[string]string{}
	f.Personal, f.Trusted = map[string][]byte{}, map[string][]byte{}
	for _, name := range answer.Names() {
		body, _ := answer.Part(name)
		if path, ok := strings.CutPrefix(name, "conf "); ok {
			f.Files[path] = confCert(path, body)
		} else if path, ok := strings.CutPrefix(name, "personal "); ok {
			f.Personal[path] = clientCerts(body)
		} else if path, ok := strings.CutPrefix(name, "trusts "); ok {
			f.Trusted[path] = trustedCAs(body)
		} else if path, ok := strings.CutPrefix(name, "file "); ok {
			f.Files[path] = slices.Concat(bytes.TrimRight(body, "\n"), []byte("\n"))
		} else {
			frames[name] = strings.TrimSuffix(string(body), "\n")
		}
	}
	f.KubeletEmbedded, f.KubeletServing = currentClient([]byte(frames["embedded"])), []byte(frames["serving"])
	return frames
}

// confCert converts a kubeconfig into its certificate, followed by a line "# server URL". A truncated key makes the result blank.
func confCert(path string, kubeconfig []byte) []byte {
	own, cert := edit.InUse(kubeconfig, edit.ClientCertData), currentClient(kubeconfig)
	if strings.HasSuffix(path, "admin.conf") { // someone may have added a user, and switched to it
		own, cert = pki.EmbeddedClient(kubeconfig), clientCerts(kubeconfig)
	}
	user := slices.IndexFunc(edit.InAllEntries(kubeconfig, edit.ClientCertData), func(c []byte) bool { return bytes.Equal(c, own) })
	if user >= 0 && service.KeyIsTruncated(edit.InAllEntries(kubeconfig, edit.ClientKeyData)[user]) {
		return joinLines()
	}
	if server := edit.InUse(kubeconfig, edit.Server); server != nil {
		return joinLines(cert, append([]byte("# server "), server...))
	}
	return cert
}

func currentClient(kubeconfig []byte) []byte {
	return joinLines(edit.InUse(kubeconfig, edit.ClientCertData))
}

// clientCerts returns the certificates of all users, starting with the one that quorate renews.
func clientCerts(kubeconfig []byte) []byte {
	own := pki.EmbeddedClient(kubeconfig)
	others := slices.DeleteFunc(edit.InAllEntries(kubeconfig, edit.ClientCertData), func(c []byte) bool { return bytes.Equal(c, own) })
	return joinLines(own, joinLines(others...))
}

func trustedCAs(kubeconfig []byte) []byte {
	return joinLines(edit.InAllEntries(kubeconfig, edit.CAData)...)
}

// joinLines joins texts so that each starts on a new line. The result always ends with one newline.
func joinLines(texts ...[]byte) (out []byte) {
	for _, text := range texts {
		out = append(out, wholeLines(strings.TrimRight(string(text), "\n"))...)
	}
	return append(bytes.TrimRight(out, "\n"), '\n')
}

// anyServer finds the server in a kubeconfig that is no longer valid, since a running kubelet still uses it.
var anyServer = regexp.MustCompile(`https?://[^\s"',}]+`)

// readServer reads the kubelet's server, and the addresses that the kubelet and kube-proxy get for the names that they use.
func (f *Facts) readServer(frames map[string]string) {
	f.Server = cmp.Or(string(edit.InUse([]byte(frames["server"]), edit.Server)), anyServer.FindString(frames["server"]))
	if u, err := url.Parse(f.Server); err == nil {
		f.Resolved = resolved(frames["resolved "+u.Hostname()])
	}
	f.ProxyResolves = first(Lines(frames["proxy-resolves"]))
}
