// Package editproxy changes the API servers in the nginx or HAProxy that a worker was adopted with.
package editproxy
