// Package edit changes individual settings in files that quorate did not write: unit files, static pod manifests,
// kubeconfigs and load balancer configurations. Everything else is preserved byte for byte, including comments, order
// and whitespace. The exception is a YAML value that spans lines or is shared through an anchor: to change it, the
// document is first reformatted, with its aliases expanded.
//
// Every edit returns a new value or an error. The result is parsed again before it is returned, and the edit fails if
// the setting does not have the new value or if any other setting changed. Setting the existing value is a no-op.
//
// YAML is parsed with a library that reports the position of each scalar. Unit and environment files have their own
// parser, which follows systemd's rules for quotes, continuation lines and variables. The package does no I/O.
package edit
