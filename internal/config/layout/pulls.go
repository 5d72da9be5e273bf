package layout

import "path"

// SystemCertDirs are the directories in which Go programs look for CAs, in the form of SSL_CERT_DIR.
const SystemCertDirs = "/etc/ssl/certs:/etc/pki/tls/certs"

// DropIns returns the directory in which other tools, such as a GPU runtime's, extend containerd's configuration.
func (c Containerd) DropIns() string { return path.Dir(c.Registries) + "/conf.d" }

// NoProxy returns the environment file with the addresses that containerd reaches without the cluster file's proxy.
func (c Containerd) NoProxy() string { return path.Dir(c.Registries) + "/no-proxy.env" }

// Copied returns the directory for the CAs, client certificates and proxy credentials that a new node gets from another.
func (c Containerd) Copied() string { return path.Dir(c.Registries) + "/copied" }
