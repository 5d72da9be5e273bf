package etcd

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestRecoveryRecord(t *testing.T) {
	r, other := NewRecovery("prod", "https://10.0.0.1:2380", -7), NewRecovery("prod", "https://10.0.0.1:2380", 9)
	if r.ID == other.ID || r.Bump != bump || other.Bump != bump+9 {
		t.Errorf("%+v and %+v", r, other)
	}
	r.From, r.Snapshot, r.Supersedes, r.Outside = "cp1:/s.db", "ab", []string{"1"}, []string{"10.0.0.2"}
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := ParseRecovery(text); err != nil || !reflect.DeepEqual(again, r) {
		t.Errorf("%+v, %v", again, err)
	}
	if _, err := ParseRecovery(text[:20]); err == nil {
		t.Error("half a record is read")
	}
}

// A signature covers the record as it is encoded again, so that of the first release must gain nothing.
func TestRecordOfTheFirstRelease(t *testing.T) {
	const text = `{"id":"1","token":"t","from":"s.db","snapshot":"ab","bump":1,"supersedes":["2"],"outside":null,"host":"cp1","signature":null}`
	if r, err := ParseRecovery([]byte(text)); err != nil || string(r.signed()) != "quorate: recovery of etcd "+text {
		t.Errorf("%s, %v", r.signed(), err)
	}
}
