// Package admin serves the HTTP endpoints of quorate-lb: /healthz, /metrics, the statistics page, and the verdicts for package
// failover. None of them changes how connections are routed.
package admin
