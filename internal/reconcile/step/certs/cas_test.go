package certs

import (
	"errors"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// No later run would delete a copy of a dropped key, so there must be none even if this run ends right after the write.
func TestDroppedCAKeyIsNeverBackedUp(t *testing.T) {
	const key = "/etc/kubernetes/pki/ca.key"
	cp1 := hosttest.New("cp1")
	cp1.Put(key, "the old key and the new key")
	cp1.FailNth(1, hosttest.After, errors.New("killed"))
	_ = replaceCAFiles(t.Context(), remote.Env{Host: cp1}, []host.File{{Path: key, Content: []byte("the new key"), Secret: true}})
	if file, _ := cp1.File(key); len(cp1.Paths()) != 1 || string(file.Content) != "the new key" {
		t.Errorf("the host has %q, and %s has %q", cp1.Paths(), key, file.Content)
	}
}
