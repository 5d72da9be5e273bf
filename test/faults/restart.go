package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/wait"
	"quorate.dev/quorate/test/podclient"
)

// restartFlag is a setting of the API servers that is changed to make apply restart them.
const restartFlag = "event-ttl"

// restart runs an apply that restarts every API server, with a busy controller connected to each.
func (c *cluster) restart(ctx context.Context, t trial) (result, error) {
	r := result{Kind: c.kind.name, Fault: t.title, Victim: t.victim, Run: t.run}
	before, err := c.drills.Engine.Observe(ctx)
	if err = cmp.Or(err, c.Replace(restartFlag+`: \w+`, fmt.Sprintf("%s: %dm", restartFlag, 61+t.run))); err != nil {
		return r, err
	}
	var controllers []*podclient.Client
	var writers sync.WaitGroup
	working, done := context.WithCancel(ctx)
	defer done()
	for _, name := range controlPlanes {
		one, err := c.pod.StartController(ctx, name)
		if err != nil {
			return r, err
		}
		defer one.Stop()
		controllers = append(controllers, one)
		writers.Go(func() {
			for n := 0; wait.Sleep(working, 100*time.Millisecond); n++ {
				write(ctx, one, name, n)
			}
		})
	}
	from := time.Now()
	if _, err := c.Apply(ctx); err != nil {
		return r, err
	}
	done()
	writers.Wait()
	to := time.Now()
	r.Held = to.Sub(from).Seconds()
	for _, one := range controllers {
		r.addController(one, from, to)
	}
	after, err := c.drills.Engine.Observe(ctx)
	if err != nil {
		return r, err
	}
	for _, name := range controlPlanes {
		id := model.HostID(name)
		if before.Facts[id].Services[model.APIServer].PID == after.Facts[id].Services[model.APIServer].PID {
			return r, fmt.Errorf("apply did not restart the API server on %s", name)
		}
	}
	return r, c.connect()
}

// write changes a ConfigMap. The connection records the outcome.
func write(ctx context.Context, c *podclient.Client, name string, n int) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	body := fmt.Sprintf(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": %q}, "data": {"n": "%d"}}`, name, n)
	req, _ := http.NewRequestWithContext(ctx, http.MethodPatch,
		"https://"+serviceAddress+"/api/v1/namespaces/default/configmaps/"+name+"?fieldManager=bench", strings.NewReader(body))
	req.Header.Set("Content-Type", "application/apply-patch+yaml")
	if res, err := c.Do(req); err == nil {
		res.Body.Close()
	}
}
