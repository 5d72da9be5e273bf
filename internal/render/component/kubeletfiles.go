package component

import (
	"bytes"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

// AdoptedKubeletFiles returns the files that kubeadm join writes for a kubelet, with the settings in the cluster file.
func AdoptedKubeletFiles(in Inputs) ([]host.File, error) {
	// kubeadm's certificate for the API server does not cover loopback.
	in.APIOffLoopback = true
	if crio := in.Layout.WithCRIO(); crio.Unit(model.Containerd) == in.Layout.Unit(model.Containerd) { // adopt records only its unit
		in.Layout = crio
	}
	conf, err := in.kubeletKubeconfig()
	if err != nil {
		return nil, err
	}
	config, err := kubeletDocument(in)
	if err != nil {
		return nil, err
	}
	beside, err := kubeadmKubeletFiles(in, nil)
	var files []host.File
	for _, f := range beside {
		f.Content, _, _ = bytes.Cut(f.Content, []byte(service.StampEnv+"=")) // an adopted kubelet has no stamp
		f.Mode = 0o644
		files = append(files, f.File)
	}
	// These two come last, because only their absence is observed.
	return append(files, host.File{Path: in.Layout.Kubelet.Config, Content: config, Mode: 0o600}, conf.File), err
}
