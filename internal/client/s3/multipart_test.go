package s3_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"testing"

	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestUploadInPartsContinues(t *testing.T) {
	b := s3test.Start(t)
	want := make([]byte, 33<<20)
	testenv.Must(rand.Read(want))
	file := testenv.WriteFile(t, t.TempDir()+"/snapshot.db", want, 0o600)
	config := s3.Config{URL: b.URL + "/copies/snapshot.db", CA: testenv.ReadFile(t, b.CAFile), Credentials: s3test.WriteOnly.Static()}

	// Each run ends after its first request.
	errKilled := errors.New("killed")
	var state s3.Multipart
	runs, err := 0, errKilled
	for ; errors.Is(err, errKilled) && runs < 10; runs++ {
		err = s3.PutInParts(t.Context(), config, file, &state, func() error { return errKilled })
	}

	testenv.Check(t, err)
	got := testenv.Must(b.Client(t, s3test.ReadOnly, "copies").Get(t.Context(), "snapshot.db", 1<<30))
	if !bytes.Equal(got, want) || runs != 5 {
		t.Errorf("%d of %d bytes after %d runs", len(got), len(want), runs)
	}
}
