package admin

import (
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"quorate.dev/quorate/internal/lb/balancer"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/failover"
	"quorate.dev/quorate/internal/lb/health"
	"quorate.dev/quorate/internal/util/lists"
)

// service gives the failover process its verdicts, and remembers what that process last reported.
type service struct {
	balancer *balancer.Balancer

	mu     sync.Mutex
	status failover.Status
	polled time.Time
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var p failover.Poll
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, config.MaxSize)).Decode(&p); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	changed := s.balancer.Changed()
	way, configured := serviceWay(s.balancer.View())
	if !configured {
		http.Error(w, "the configuration names no Service", http.StatusNotFound)
		return
	}
	s.mu.Lock()
	s.status, s.polled = p.Status, time.Now()
	s.mu.Unlock()
	if verdict(way).Equal(p.Known) {
		select {
		case <-changed:
		case <-time.After(failover.Hold):
		}
		way, _ = serviceWay(s.balancer.View())
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(verdict(way))
}

// current returns the state of the failover, or nil if none is configured.
func (s *service) current(v balancer.View) *failover.Status {
	if _, configured := serviceWay(v); !configured {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.polled) > failover.Silence {
		return &failover.Status{State: failover.Off, Reason: "the process quorate-lb -failover has not reported for " + failover.Silence.String()}
	}
	return new(s.status)
}

func serviceWay(v balancer.View) (balancer.WayView, bool) {
	return lists.Find(v.Ways, func(w balancer.WayView) bool { return w.Service != "" })
}

// verdict classifies the backends whose state is certain. One that fails its checks but stays in rotation is neither ready nor out.
func verdict(w balancer.WayView) (v failover.Verdict) {
	for _, b := range w.Backends {
		switch {
		case b.Draining, b.State == health.Unknown:
		case b.State != health.Ready || b.Mode != health.Used:
			v.Out = append(v.Out, b.Name)
			if b.Failed {
				v.Failed = append(v.Failed, b.Name)
			}
		case b.Held == "":
			v.Ready = append(v.Ready, b.Name)
		}
	}
	return v
}
