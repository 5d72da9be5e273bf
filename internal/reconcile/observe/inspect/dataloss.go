package inspect

import (
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
)

// dataLoss reads the state of etcd's data from its log. A running member's data is usable, whatever it logged before.
func (f *Facts) dataLoss(line func(frame string) string) {
	f.EtcdDataLost = line("lost") == "yes" && f.Data && !(f.Up(model.Etcd) && f.Services[model.Etcd].Word == "active")
	if f.Data && f.CrashLooping(model.Etcd) {
		f.EtcdDamage = etcd.Damage(line("etcd-fatal"))
	}
	f.EtcdSnapshot = line("etcd-snapshot")
}
