// Package certs has the steps for keys and certificates: creating and copying them, renewal, rotation, and extending a CA. A rotation is
// one more rule: [RotateKey] creates the next generation of a key once every API server has started with the current one.
package certs
