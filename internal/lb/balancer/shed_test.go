package balancer_test

import (
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/lbtest"
)

// The API server does not retry a write that is cut off, so a member that is leaving must be allowed to respond. Other responses and
// watch events share the connection, so the server may well have sent something since the write.
func TestLeavingMemberCompletesRequests(t *testing.T) {
	bed := newBed(t, 1, nil)
	var way config.Way
	etcd, b, _ := members(t, bed.certs, bed.servers[0], func(w *config.Way, _ []*lbtest.Server) {
		w.Backends[0].Preferred = true
		way = *w
	})
	defer b.Close()
	client := &http.Client{Transport: &http.Transport{ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{RootCAs: bed.certs.Pool, Certificates: []tls.Certificate{bed.certs.Certificate}}}}
	defer client.CloseIdleConnections()
	post := func() string {
		var read sync.WaitGroup
		defer read.Wait()
		read.Go(func() {
			time.Sleep(10 * time.Millisecond)
			if resp, err := client.Get("https://" + way.Listen[0] + "/livez"); err == nil {
				resp.Body.Close()
			}
		})
		resp, err := client.Post("https://"+way.Listen[0]+"/slow", "", strings.NewReader(strings.Repeat("x", 500)))
		if err != nil {
			return ""
		}
		defer resp.Body.Close()
		name, _ := io.ReadAll(resp.Body)
		return string(name)
	}
	leave := func(leaving bool) {
		way.Backends = append([]config.Backend{}, way.Backends...)
		way.Backends[0].Leaving = leaving
		if err := b.Apply(config.File{Ways: []config.Way{way}}.WithDefaults(), ""); err != nil {
			t.Error(err)
		}
	}
	for range 3 {
		leave(false)
		bed.until("the preferred member is used", func() bool { client.CloseIdleConnections(); return post() == "etcd1" })
		leave(true)
		time.Sleep(50 * time.Millisecond) // so that sessions are examined in the middle of a write
		// A write is always in flight.
		for range 3 {
			post()
		}
		bed.until("the session has moved", func() bool { time.Sleep(500 * time.Millisecond); return post() != "etcd1" })
	}
	if n := etcd[0].Cut.Load(); n > 0 {
		t.Errorf("%d requests were cut off", n)
	}
}
