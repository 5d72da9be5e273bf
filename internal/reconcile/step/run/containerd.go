package run

import "quorate.dev/quorate/internal/model"

var containerd = traits{
	group:       foundation,
	uncertified: true,
	stays:       true,
	ready: func(s Step, c model.Cluster, h model.Host) error {
		if h.Components[model.Containerd].Disk.Is("") {
			return s.AfterAPI(c)
		}
		return nil
	},
}
