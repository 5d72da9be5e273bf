// Package change has the request that a driver gets, and the parts of carrying it out that several drivers share.
package change
