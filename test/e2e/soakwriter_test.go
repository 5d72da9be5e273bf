//go:build lab && soak

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

// writeEvery is the pause between two writes.
const writeEvery = 50 * time.Millisecond

var writtenResources = []string{"configmaps", "secrets"}

// write is an object whose creation the API has acknowledged.
type write struct {
	resource, name, value string
	revision              int64
	at                    time.Time // of the response
}

func abridged(writes []write) string {
	return lists.Abridge(lists.Map(writes, func(w write) string {
		return fmt.Sprintf("%s/%s (revision %d, %s)", w.resource, w.name, w.revision, w.at.UTC().Format("15:04:05.000"))
	}), ", ", 5)
}

// writtenObject has the fields that ConfigMaps and Secrets share.
type writtenObject struct {
	Metadata struct {
		Name            string `json:"name"`
		ResourceVersion string `json:"resourceVersion,omitempty"`
	} `json:"metadata"`
	Data map[string]string `json:"data"`
}

type apiServer struct{ host, address string }

// writer creates ConfigMaps and Secrets until the test ends, and remembers them. Unlike clients, it outlasts restores and changes of the
// addresses and the CA.
type writer struct {
	hosts *cluster // its own, because the test changes the addresses in the other

	mu      sync.Mutex
	servers []apiServer
	turn    int // which server is next
	writes  []write
}

func startWriter(t *testing.T, c *cluster) *writer {
	own, err := lab.Open(c.Name)
	testenv.Check(t, err)
	w := &writer{hosts: &cluster{Lab: own}}
	var running sync.WaitGroup
	running.Go(func() { w.run(t.Context()) })
	t.Cleanup(running.Wait)
	return w
}

// use sets the API servers for new connections.
func (w *writer) use(servers []apiServer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.servers = servers
}

func (w *writer) run(ctx context.Context) {
	for n := 0; wait.Sleep(ctx, time.Second); {
		client, err := w.connect(ctx)
		if err != nil {
			continue
		}
		for ; err == nil && wait.Sleep(ctx, writeEvery); n++ {
			err = w.create(ctx, client, n)
		}
		client.Close()
	}
}

// connect returns a client of the next server, with a certificate from the CA that this server has now.
func (w *writer) connect(ctx context.Context) (*traffic.Client, error) {
	w.mu.Lock()
	servers, turn := w.servers, w.turn
	w.turn++
	w.mu.Unlock()
	if len(servers) == 0 {
		return nil, errors.New("there is no API server")
	}
	server, at := servers[turn%len(servers)], layout.Systemd().PKI.CA
	cert, errCert := w.hosts.try(ctx, server.host, `cat "$1"`, at.Cert)
	key, errKey := w.hosts.try(ctx, server.host, `cat "$1"`, at.Key)
	if err := errors.Join(errCert, errKey); err != nil {
		return nil, err
	}
	config, err := pki.AdminTLS(pki.Shared{CA: pki.Signer{Cert: []byte(cert + "\n"), Key: []byte(key + "\n")}}, "e2e", "kubernetes")
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", server.address)
	}
	return traffic.Config{TLS: config, Dial: dial}.Open(), nil
}

func (w *writer) create(ctx context.Context, client *traffic.Client, n int) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	resource, value := writtenResources[n%len(writtenResources)], base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	object := writtenObject{Data: map[string]string{"value": value}}
	object.Metadata.Name = fmt.Sprint("write-", n)
	if err := client.Do(ctx, http.MethodPost, "/api/v1/namespaces/default/"+resource, object, &object); err != nil {
		return err
	}
	revision, err := strconv.ParseInt(object.Metadata.ResourceVersion, 10, 64)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes = append(w.writes, write{resource, object.Metadata.Name, value, revision, time.Now()})
	return nil
}

func (w *writer) acknowledged() []write {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.writes)
}

// revision returns that of the latest write.
func (w *writer) revision() int64 {
	all := w.acknowledged()
	return all[len(all)-1].revision
}

// awaitWrites waits until another object of each resource has been created.
func (w *writer) awaitWrites(t *testing.T) {
	before := len(w.acknowledged())
	eventually(t, "the cluster accepts writes", func() error {
		if n := len(w.acknowledged()) - before; n < len(writtenResources) {
			return fmt.Errorf("it has accepted %d", n)
		}
		return nil
	})
}

// compare divides the writes so far into those that the cluster has, with their value, and the others.
func (w *writer) compare(t *testing.T) (present, missing []write) {
	all, stored := w.acknowledged(), map[string]string{}
	eventually(t, "the written objects can be read", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		client, err := w.connect(ctx)
		if err != nil {
			return err
		}
		defer client.Close()
		clear(stored)
		for _, resource := range writtenResources {
			var list struct{ Items []writtenObject }
			if err := client.Do(ctx, http.MethodGet, "/api/v1/namespaces/default/"+resource, nil, &list); err != nil {
				return err
			}
			for _, o := range list.Items {
				stored[o.Metadata.Name] = o.Data["value"]
			}
		}
		return nil
	})
	for _, one := range all {
		if stored[one.name] == one.value {
			present = append(present, one)
		} else {
			missing = append(missing, one)
		}
	}
	return present, missing
}

// forget drops writes that a restore was free to lose.
func (w *writer) forget(writes []write) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes = lists.Without(w.writes, writes)
}
