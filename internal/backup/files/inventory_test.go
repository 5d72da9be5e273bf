package files

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
)

func TestOmittedFilesAndV2KeysAreNamed(t *testing.T) {
	from := hosttest.New("cp1")
	from.Handle(hosttest.Frames(map[string]string{
		"inventory begin": "", "inventory end": "",
		"inventory of etcd.service":        "server 192.0.2.1:2379\n",
		"inventory of flanneld.service":    "server 192.0.2.1:2379\nref unit /u/flanneld.service\nref environment /etc/flanneld\n",
		"inventory of /u/flanneld.service": "", "inventory of /etc/flanneld": "",
		"v2": `{"node": {"nodes": [{"key": "/flannel"}]}}`,
	}))
	at := layout.Systemd()
	at.Units[model.Etcd] = "etcd"

	var h Host
	_, err := h.takeInventory(t.Context(), from, at)
	want := []string{"/etc/flanneld, which flanneld.service uses", "the keys in etcd's v2 store"}
	if err != nil || !slices.Equal(h.Unread, want) {
		t.Errorf("got %q, %v", h.Unread, err)
	}
}
