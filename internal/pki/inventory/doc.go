// Package inventory finds the files that a host's systemd units and static pods use. It starts from their processes and manifests, follows
// every path that leads to a file, and recognizes each file by its content. Private keys, tokens and passwords stay on the host.
//
// The script prints these frames, each with the prefix "inventory ":
//
//	begin       the hosts file
//	of SOURCE   for a unit or file, lines of "ref SETTING PATH", "server HOST:PORT" and "has WHAT", and its certificates
//	conf PATH   a redacted kubeconfig
//	end         only if the search has finished
package inventory
