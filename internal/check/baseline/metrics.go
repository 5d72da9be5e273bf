package baseline

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/prometheus/common/expfmt"
	prometheus "github.com/prometheus/common/model"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
)

// metrics is what a controller manager or scheduler reports about its leader election, and its requests to the API server.
type metrics struct {
	started         float64 // identifies the process
	competes, leads bool
	reads           float64            // the successful ones
	failedReads     map[string]float64 // by HTTP status, or noResponse
}

// noResponse is what client-go reports in place of an HTTP status.
const noResponse = "<error>"

var errNotAuthorized = errors.New("not authorized")

// metricsClient connects to a host's loopback address. SSH has authenticated that host, and kubeadm leaves these servers with
// self-signed certificates, so they are not verified.
func metricsClient(on host.Dialer, admin *tls.Config) *http.Client {
	config := &tls.Config{Certificates: admin.Certificates, InsecureSkipVerify: true}
	transport := &http.Transport{DialContext: on.Dial, TLSClientConfig: config}
	return &http.Client{Timeout: limits.Stretch(3 * limits.ServiceRequest), Transport: transport}
}

func readMetrics(ctx context.Context, client *http.Client, address string) (metrics, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+"/metrics", nil)
	if err != nil {
		return metrics{}, err
	}
	response, err := client.Do(request)
	if err != nil {
		return metrics{}, err
	}
	defer func() { _ = response.Body.Close() }()

	switch response.StatusCode {
	case http.StatusOK:
		return parseMetrics(response.Body)
	case http.StatusUnauthorized, http.StatusForbidden:
		return metrics{}, errNotAuthorized
	}
	// A server that cannot log in to the API server cannot authorize its own clients either, and says why here.
	reason, _ := io.ReadAll(io.LimitReader(response.Body, 500))
	return metrics{}, fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(reason)))
}

func parseMetrics(text io.Reader) (metrics, error) {
	parser := expfmt.NewTextParser(prometheus.UTF8Validation)
	families, err := parser.TextToMetricFamilies(text)
	if err != nil {
		return metrics{}, err
	}

	m := metrics{failedReads: map[string]float64{}}
	for _, sample := range families["process_start_time_seconds"].GetMetric() {
		m.started = sample.GetGauge().GetValue()
	}
	for _, sample := range families["leader_election_master_status"].GetMetric() {
		m.competes = true
		m.leads = m.leads || sample.GetGauge().GetValue() == 1
	}

	for _, sample := range families["rest_client_requests_total"].GetMetric() {
		labels := map[string]string{}
		for _, label := range sample.GetLabel() {
			labels[label.GetName()] = label.GetValue()
		}
		switch {
		case labels["method"] != http.MethodGet:
		case labels["code"] == "200":
			m.reads += sample.GetCounter().GetValue()
		default:
			m.failedReads[labels["code"]] += sample.GetCounter().GetValue()
		}
	}
	return m, nil
}
