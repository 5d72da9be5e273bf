package rehearse

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/util/testenv"
)

// serving returns a client of a server with one custom object, given as VERSION/RESOURCE/NAME. With "", every request fails.
func serving(t *testing.T, object string) *kubeapi.Client {
	part := strings.Split(object, "/")
	return testenv.Must(remotetest.FakeAPI(t, func(r *http.Request) (int, any) {
		if object == "" {
			return http.StatusServiceUnavailable, nil
		}
		switch root := "/apis/example.com/" + part[0]; r.URL.Path {
		case "/apis":
			const v1 = `{"groupVersion":"example.com/v1","version":"v1"}`
			const beta = `{"groupVersion":"example.com/v1beta1","version":"v1beta1"}`
			return http.StatusOK, json.RawMessage(`{"groups":[{"name":"example.com","versions":[` + v1 + "," + beta + `]}]}`)
		case root:
			return http.StatusOK, json.RawMessage(`{"resources":[{"name":"` + part[1] + `","verbs":["list"]}]}`)
		case root + "/" + part[1]:
			return http.StatusOK, json.RawMessage(`{"items":[{"metadata":{"name":"` + part[2] + `"}}]}`)
		}
		return http.StatusNotFound, nil
	})(t.Context()))
}

func TestCompare(t *testing.T) {
	for name, c := range map[string]struct{ saved, live, lost, returned string }{
		"not in the preferred version": {"v1beta1/routes/a", "v1beta1/routes/b", "routes b", "routes a"},
		"upgraded since":               {"v1beta1/routes/a", "v1/routes/a", "", ""},
		"named like a built-in kind":   {"v1/ipaddresses/a", "v1/ipaddresses/b", "ipaddresses b", "ipaddresses a"},
		"kinds added and removed":      {"v1/routes/a", "v1/pools/a", "pools a", "routes a"},
		"the cluster fails":            {"v1/routes/a", "", "", ""},
	} {
		var r Result
		err := r.compare(t.Context(), serving(t, c.saved), serving(t, c.live))
		if err != nil || r.Objects != 1 || r.Compared != (c.live != "") ||
			strings.Join(r.Lost, ",") != c.lost || strings.Join(r.Returned, ",") != c.returned {
			t.Errorf("%s: %v\n%s", name, err, r.Text())
		}
	}
}
