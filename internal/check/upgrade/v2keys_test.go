package upgrade

import (
	"encoding/base64"
	"errors"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/testenv"
)

// etcd writes its own membership to the v2 store, and a v3 key may look like a v2 key. Neither counts.
func TestV2WritesAreFoundInTheRaftLog(t *testing.T) {
	at := layout.Systemd()
	at.Etcd.Data = t.TempDir()
	at.Etcd.Log = at.Etcd.Member() + "/wal"
	search := func() string { return string(testenv.Run(t, exec.Command("sh", "-c", at.Script(v2Script)))) }

	url := "http://" + testenv.FreeAddress(t).String()
	testenv.Start(t, exec.Command(artifacttest.Binary(t, artifacttest.OldEtcd[2], "etcd"), "--enable-v2", "--data-dir="+at.Etcd.Data,
		"--listen-client-urls="+url, "--advertise-client-urls="+url, "--listen-peer-urls=http://"+testenv.FreeAddress(t).String()))
	send := func(method, path, body string) {
		testenv.Eventually(t, time.Minute, method+" "+path, func() error {
			response, err := http.DefaultClient.Do(testenv.Must(http.NewRequestWithContext(t.Context(), method, url+path, strings.NewReader(body))))
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if response.StatusCode >= http.StatusMultipleChoices {
				return errors.New(response.Status)
			}
			return nil
		})
	}

	send(http.MethodPost, "/v3/kv/put", `{"key": "`+base64.StdEncoding.EncodeToString([]byte("/1/key"))+`"}`)
	if got := search(); got != "" {
		t.Errorf("without a v2 write: %q", got)
	}

	send(http.MethodPut, "/v2/keys/coreos.com/network/config?value=x", "")
	if got := search(); got != "v2-writes\n" {
		t.Errorf("after a v2 write: %q", got)
	}
}
