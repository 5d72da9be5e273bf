// Package rotate plans the rotation of the CAs, the encryption key or the service account key, and the extension of CAs. It decides how
// far one run may go, and checks what no plan shows: unmanaged API servers, files that would not be updated, and the pods, Secrets and
// kubeconfigs that still depend on the old key.
package rotate
