// Package setup has the steps that prepare a host: packages, system settings, binaries, images and marker files.
package setup
