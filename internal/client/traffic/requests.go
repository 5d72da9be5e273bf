package traffic

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"quorate.dev/quorate/internal/util/wait"
)

// Label is the label on a probe's ConfigMaps. Its value is the probe's name.
const Label = "quorate.dev/probe"

const configMaps = "/api/v1/namespaces/kube-system/configmaps"

func (p *Prober) mapName(i int) string { return fmt.Sprintf("quorate-probe-%s-%d", p.cfg.Run, i) }

// object has the fields of a ConfigMap that the prober uses.
type object struct {
	APIVersion string            `json:"apiVersion,omitempty"`
	Kind       string            `json:"kind,omitempty"`
	Metadata   map[string]any    `json:"metadata,omitempty"`
	Data       map[string]string `json:"data,omitempty"`
}

type status struct {
	code int
	text string
}

func (s *status) Error() string { return fmt.Sprintf("HTTP %d: %s", s.code, s.text) }

func is(err error, code int) bool {
	var s *status
	return errors.As(err, &s) && s.code == code
}

func (p *Prober) create(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Limit)
	defer cancel()
	client, done := p.client()
	defer done()
	err := client.Do(ctx, http.MethodPost, configMaps, object{APIVersion: "v1", Kind: "ConfigMap",
		Metadata: map[string]any{"name": p.mapName(i), "labels": map[string]string{Label: p.cfg.Run}}}, nil)
	if is(err, http.StatusConflict) {
		return nil
	}
	return err
}

// read does the read that precedes the n-th write. NotFound counts as a response.
func (p *Prober) read(ctx context.Context, client *Client, n int) error {
	_, err := p.get(ctx, client, n, p.cfg.readSlot(n))
	if is(err, http.StatusNotFound) {
		return nil
	}
	return err
}

func (p *Prober) get(ctx context.Context, client *Client, as, i int) (got object, err error) {
	call := time.Now()
	err = client.Do(ctx, http.MethodGet, configMaps+"/"+p.mapName(i), nil, &got)
	seen := err
	if is(err, http.StatusNotFound) {
		seen = nil // the register is empty
	}
	p.record(Op{Client: as, Key: p.mapName(i), Value: got.Data[register]}, call, seen)
	return got, err
}

// write does the n-th write, and creates the ConfigMap first if necessary.
func (p *Prober) write(ctx context.Context, client *Client, n int) error {
	err := p.patch(ctx, client, n)
	if !is(err, http.StatusNotFound) {
		return err
	}
	if err := p.create(ctx, p.cfg.slot(n)); err != nil {
		return err
	}
	return p.patch(ctx, client, n)
}

func (p *Prober) patch(ctx context.Context, client *Client, n int) error {
	call, value := time.Now(), strconv.Itoa(n)
	err := client.Do(ctx, http.MethodPatch, configMaps+"/"+p.mapName(p.cfg.slot(n)),
		object{Data: map[string]string{value: "1", register: value}}, nil)
	p.record(Op{Client: n, Write: true, Key: p.mapName(p.cfg.slot(n)), Value: value}, call, err)
	return err
}

// readBack verifies the acknowledged writes. It waits for a cluster that does not respond immediately.
func (p *Prober) readBack(ctx context.Context) error {
	maps := map[int]bool{0: true}
	for _, n := range p.acked {
		maps[p.cfg.slot(n)] = true
	}
	found := map[int]bool{}
	client, done := p.client()
	defer done()
	for i := range maps {
		var got object
		err := retry(ctx, func() (err error) {
			got, err = p.get(ctx, client, -1, i)
			return err
		})
		if err != nil && !is(err, http.StatusNotFound) {
			return fmt.Errorf("read the probe's writes back: %w", err)
		}
		for k := range got.Data {
			if n, err := strconv.Atoi(k); err == nil {
				found[n] = true
			}
		}
	}
	p.report.Lost = lost(p.acked, found)
	for i := range maps {
		if err := retry(ctx, func() error {
			return client.Do(ctx, http.MethodDelete, configMaps+"/"+p.mapName(i), nil, nil)
		}); err != nil && !is(err, http.StatusNotFound) {
			return fmt.Errorf("delete the probe's ConfigMap: %w", err)
		}
	}
	return nil
}

// retry retries for 30 seconds. A client error other than 429 is final.
func retry(ctx context.Context, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		err := try()
		var s *status
		if err == nil || errors.As(err, &s) && s.code < 500 && s.code != http.StatusTooManyRequests {
			return err
		}
		if !wait.Sleep(ctx, 250*time.Millisecond) {
			return err
		}
	}
}

// watch holds a watch open, and counts how often it breaks. The server ends
// watches by itself after half an hour at the earliest.
func (p *Prober) watch(ctx context.Context) {
	client, done := p.client()
	defer done()
	for ctx.Err() == nil {
		began, err := client.Watch(ctx, configMaps+"?watch=true&labelSelector="+Label+"%3D"+p.cfg.Run, func() {
			if p.cfg.Watched != nil {
				p.cfg.Watched(time.Since(p.begun))
			}
		})
		if ctx.Err() != nil {
			return
		}
		if began {
			p.mu.Lock()
			p.report.WatchBreaks++
			if err != nil && p.report.WatchBreaks <= keepBreaks {
				p.report.Errors = append(p.report.Errors, time.Now().UTC().Format("15:04:05.000")+" watch: "+err.Error())
			}
			p.mu.Unlock()
		}
		done()
		wait.Sleep(ctx, p.cfg.Every)
	}
}
