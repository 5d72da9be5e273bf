// Package endpoint has the steps that point clients to the control plane endpoint, and that retire a previous load balancer.
//
// # Changing the endpoint or the load balancer
//
// A step that moves a client requires that the API server certificates include the new name, and that the client's new
// load balancer works. On each node, /etc/hosts is changed last, once the new route reaches an API server
// from there. The old load balancer is then retired, and serves its open connections for up to an hour.
package endpoint
