package step_test

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// A single plan repairs a cluster whose certificates have all expired, whatever its origin.
var expiredScenes = []scene{
	{name: "expired", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", then: []string{"expired all"}},
	{name: "expired-pods", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.Kubeadm, ways: steptest.Kubeadm,
		then: []string{"expired all"}},
	{name: "expired-adopted", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmOutside,
		ways: steptest.KubeadmOutside, adopted: true, then: []string{"expired all"}},
	{name: "expired-by-hand", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", handmade: true, then: []string{"expired all"}},
	{name: "expired-by-hand-stopped", made: "cp1|w1", file: "cp1|w1", handmade: true,
		then: []string{"expired all", "lapsed w1", "stopped w1 *"}},
	{name: "due-by-hand-stopped", made: "cp1|w1", file: "cp1|w1", handmade: true, then: []string{"certs w1", "stopped w1 *"}},
}

// expired expires all certificates, so that etcd's members reject each other and quorate.
func expired(c *model.Cluster) {
	for _, id := range c.Critical() {
		c.Edit(id, func(h *model.Host) {
			h.Certs = model.Invalid(h.Certs.Or(model.Installed{}).Digest)
			h.Etcd.Healthy, h.Ready = model.Is(false), model.Is(false)
			h.Etcd.Member = model.Unknown[model.Member]("certificate has expired")
		})
	}
}
