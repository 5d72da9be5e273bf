package change

import (
	"errors"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/reconcile/remote"
)

func TestFlagsThatWouldStopAComponent(t *testing.T) {
	for flag, refused := range map[string]bool{"--insecure-port=0": false, "--insecure-port=8080": true, "--cloud_config=a": true,
		"--event-ttl=1h": false} {
		err := refuseLostFlags(model.APIServer, "v1.34.3", "its unit", edit.ReadArguments([]string{flag}))
		if errors.Is(err, remote.ErrBlocked) != refused {
			t.Errorf("%s: %v", flag, err)
		}
	}
	for change, refused := range map[string]bool{"v1.22.4 v1.23.6": false, "v1.22.4 v1.24.3": true, "v1.24.3 v1.25.3": false,
		"v1.23.6 v1.24.3 --container-runtime=remote": false} {
		words := strings.Fields(change)
		if err := refuseDockershim(words[0], words[1], edit.ReadArguments(words[2:])); (err != nil) != refused {
			t.Errorf("%s: %v", change, err)
		}
	}
}
