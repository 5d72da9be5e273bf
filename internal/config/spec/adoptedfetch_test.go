package spec

import "testing"

func TestHandWrittenUnitsFetchTheEtcdThatTheyRun(t *testing.T) {
	s := Spec{Adopted: &Adopted{From: FromUnits, Versions: map[string]string{"kubernetes": "v1.17.2", "etcd": "3.3.13"}}}
	if got := s.VersionsToFetch("v1.17.2")["etcd"]; got != "3.3.13" {
		t.Errorf("etcd %q could not restore their snapshots", got)
	}

	s.Artifacts.Versions = map[string]string{"etcd": "3.4.3"}
	if got := s.VersionsToFetch("v1.17.2")["etcd"]; got != "3.4.3" {
		t.Errorf("etcd %q overrides the file", got)
	}
}
