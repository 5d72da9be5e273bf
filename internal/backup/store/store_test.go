package store

import (
	"testing"

	"quorate.dev/quorate/internal/client/s3"
)

// An outage must not make a restore pass over the newest backup.
func TestWithheld(t *testing.T) {
	for e, want := range map[s3.StatusError]bool{
		{Status: 403, Code: "InvalidObjectState"}: true, {Status: 400, Code: "KMS.DisabledException"}: true,
		{Status: 502}: false, {Status: 503, Code: "SlowDown"}: false, {Status: 400, Code: "ExpiredToken"}: false,
	} {
		if Withheld(&e) != want {
			t.Errorf("%v: want %t", &e, want)
		}
	}
}
