package artifact

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"
)

// The registry requires a token and serves an index. Any content that it alters is rejected. It drops the connection in the
// middle of the layer, so only a resumed download can succeed.
func TestRegistryIsChecked(t *testing.T) {
	blobs, kinds := map[string]string{}, map[string]string{}
	put := func(kind, text string) (sum, fields string) {
		sum = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(text)))
		blobs[sum], kinds[sum] = text, "application/vnd.oci.image."+kind
		return sum, fmt.Sprintf(`"mediaType":%q,"digest":%q,"size":%d`, kinds[sum], sum, len(text))
	}
	layer, l := put("layer.v1.tar+gzip", "a layer ")
	config, c := put("config.v1+json", `{"os":"linux","architecture":"amd64"} `)
	image, i := put("manifest.v1+json", `{"schemaVersion":2,"config":{`+c+`},"layers":[{`+l+`}]} `)
	_, arm := put("manifest.v1+json", "not for this processor")
	index, _ := put("index.v1+json", `{"manifests":[{`+arm+`,"platform":{"os":"linux","architecture":"arm64"}},{`+i+
		`,"platform":{"os":"linux","architecture":"amd64"}}]} `)
	for name, spoiled := range map[string]string{"nothing": "", "layer": layer, "config": config, "manifest": image, "index": index} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			sum := path.Base(r.URL.Path)
			switch text := blobs[sum]; {
			case sum == "token":
				fmt.Fprint(w, `{"token":"t"}`)
			case r.Header.Get("Authorization") != "Bearer t":
				w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token"`)
				w.WriteHeader(http.StatusUnauthorized)
			default:
				if sum == spoiled {
					text = strings.TrimSpace(text) + "\n"
				}
				w.Header().Set("Content-Type", kinds[sum])
				w.Header().Set("Docker-Content-Digest", sum)
				if sum == layer && r.Header.Get("Range") == "" {
					w.Header().Set("Content-Length", fmt.Sprint(len(text)))
					fmt.Fprint(w, text[:3])
					return
				}
				http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
			}
		}))
		defer server.Close()
		ref, err := ImageRef(resolved(t), "pause")
		store, err2 := OpenStore(t.TempDir())
		origin, _, _ := strings.Cut(ref, "/")
		u, err3 := NewUpstream(store, Trust{BaseURLs: map[string]string{origin: server.URL}, Checksums: map[string]string{ref: index[7:]}})
		if err := errors.Join(err, err2, err3); err != nil {
			t.Fatal(err)
		}
		u.pause = 0
		if _, err = u.Images(t.Context(), resolved(t), "amd64", "tests", []string{"pause"}, nil); (err == nil) != (spoiled == "") {
			t.Errorf("%s changed: %v", name, err)
		}
	}
}
