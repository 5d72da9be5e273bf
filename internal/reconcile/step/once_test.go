package step_test

import (
	"hash/maphash"
	"maps"
	"reflect"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/model"
)

// once memoizes results by state. Many of the states in these tests are observed as identical, especially when hosts are down.
type once[K comparable, V any] map[K]V

func (o once[K, V]) get(of K, find func() V) V {
	v, known := o[of]
	if !known {
		v = find()
		o[of] = v
	}
	return v
}

var seed = maphash.MakeSeed()

// digest hashes everything that a plan depends on.
func digest(c model.Cluster) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	for _, id := range c.IDs() {
		maphash.WriteComparable(&h, id)
		maphash.WriteComparable(&h, c.Hosts[id])
	}
	for _, name := range slices.Sorted(maps.Keys(c.Addons)) {
		maphash.WriteComparable(&h, name)
		maphash.WriteComparable(&h, c.Addons[name])
	}
	for _, id := range c.Critical() {
		maphash.WriteComparable(&h, id)
	}
	for _, client := range c.Fixed {
		maphash.WriteComparable(&h, client)
	}
	maphash.WriteComparable(&h, c.FixedUnknown)
	maphash.WriteComparable(&h, c.DNSNodes)
	maphash.WriteComparable(&h, c.Writes)
	maphash.WriteComparable(&h, model.SetOf(c.JoinedWorkers...))
	maphash.WriteComparable(&h, c.KeysUnpacked)
	maphash.WriteComparable(&h, c.MissingKeys)
	maphash.WriteComparable(&h, c.ExpiredCA)
	maphash.WriteComparable(&h, c.KubeVIP)
	maphash.WriteComparable(&h, [2]bool{c.NoLearners, c.NoFirstLearner})
	maphash.WriteComparable(&h, struct {
		name, conflict   string
		created          model.Known[bool]
		published        model.Published
		keepKeys         bool
		origins          model.Origins
		recovery         model.Recovery
		survivor, leader model.HostID
		generations      model.Generations
		batch            int
	}{c.Name, c.Conflict, c.CAsCreated, c.Published, c.KeepKeys, c.Origins, c.Recovery, c.Survivor, c.Leader,
		c.Generations, c.Batch})
	return h.Sum64()
}

func TestDigest(t *testing.T) {
	if n := reflect.TypeFor[model.Cluster]().NumField(); n != 27 {
		t.Errorf("a cluster has %d fields: digest must know all but its scratch and frozen", n)
	}
	c := nothing()
	c.Put("cp1", model.Host{})
	if digest(c) != digest(c.Clone()) {
		t.Error("a copy has another digest")
	}
	changed := c.Clone()
	changed.Edit("cp1", func(h *model.Host) { h.Components[model.NumComponents-1].Running = model.Unknown[string]("why") })
	if digest(c) == digest(changed) {
		t.Error("a change keeps the digest")
	}
}
