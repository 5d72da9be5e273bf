package step

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// certificateKey is how kubeadm prints the key of what it uploaded.
var certificateKey = regexp.MustCompile(`^[0-9a-f]{64}$`)

// UploadCerts has kubeadm put the cluster's shared keys into it, encrypted, for two
// hours, and returns the key to them. carried are files and folders of the host that
// kubeadm gives to no control plane that joins by hand, and that its pods need.
func UploadCerts(ctx context.Context, e Env) (key string, carried []string, err error) {
	own, err := ownKubeadm(ctx, e)
	if err != nil {
		return "", nil, err
	}
	carried = e.Goal.Base.CarriedByHand()
	if own != nil {
		found, err := kubeadm.Read(own)
		if err != nil {
			return "", nil, err
		}
		bring, have := found.Volumes()
		carried = append(append(bring, have...), found.InCertificatesDir()...)
	}
	of := e.Goal.Hosts[model.HostID(e.Host.Name())].Inputs
	of.Patches = nil // those of static pods
	// Without the cluster's own configuration kubeadm looks for the keys at its usual
	// places, and uploads empty ones when they are not there.
	config, err := component.KubeadmConfig(of, own, "", nil)
	if err != nil {
		return "", nil, err
	}
	file := path.Join(e.Goal.Layout.Own.Stage, "kubeadm-upload-certs.yaml")
	if _, err := e.Host.WriteFiles(ctx, []host.File{{Path: file, Content: config, Mode: 0o600}}); err != nil {
		return "", nil, err
	}
	out, err := host.Output(ctx, e.Host, host.Script{What: "kubeadm init phase upload-certs",
		Text: `set -eu
trap 'rm -f "$2"' EXIT
"$1" init phase upload-certs --upload-certs --config "$2"`,
		Args: []string{program(e, "kubeadm"), file}})
	if err != nil {
		return "", nil, err
	}
	lines := strings.Fields(out)
	if i := slices.IndexFunc(lines, certificateKey.MatchString); i >= 0 {
		return lines[i], carried, nil
	}
	return "", nil, fmt.Errorf("%s: kubeadm init phase upload-certs printed no key", e.Host.Name())
}
