// Package address has the steps that move a host to a new address, and that make the other hosts follow.
package address
