package cli

import "strings"

const (
	upgrades = "set the new version in the cluster file (spec.kubernetes.version), then run `quorate plan` and `quorate apply`"
	creates  = "`quorate init` writes a cluster file, `quorate apply` creates the cluster"
	removes  = "`quorate reset` destroys the cluster, even an adopted one; to remove one host, delete it from the file and run " +
		"`quorate apply`"
	detaches = "`quorate leave` removes quorate from an adopted cluster, which keeps running; " + removes
	resizes  = "add or remove hosts in the cluster file, then run `quorate apply`"
	leaves   = "remove the host from the cluster file, then run `quorate apply`: it drains the node first"
	renews   = "`quorate apply` renews certificates, whether or not they have expired yet; `quorate status` shows when they expire"
	shows    = "`quorate status` shows the nodes and what losing one would do; for kubectl: `quorate kubeconfig --merge`"
	kubectl  = "use kubectl for that; `quorate kubeconfig --merge` gives it access to the cluster"
	lets     = "`quorate kubeconfig --merge` gives kubectl access to the cluster"
	reboots  = "use `quorate roll --reboot WHEN`; `quorate status` shows beforehand what losing each host would do"
	repairs  = "`quorate plan` shows what differs from the file, `quorate apply` repairs it"
	takes    = "`quorate adopt` writes the cluster file for an existing cluster"
	checks   = "`quorate validate` checks the file, `quorate doctor hosts` checks the machines"
	fetches  = "`quorate artifacts build` gets what a cluster needs, `quorate artifacts bundle` packs it for a machine without internet access"
	did      = "`quorate journal` shows what was done from this machine"
	saves    = "`quorate backup now` uploads a complete backup (spec.keep.backup); " +
		"`quorate etcd snapshot save --to FILE --with-keys` saves one on this machine"
	rewinds = "`quorate undo KIND/NAME` brings back what was deleted, `quorate etcd recover` repairs a lost quorum, and " +
		"`quorate etcd restore SNAPSHOT` or `quorate backup restore LOCATION` rolls the whole cluster back; to choose, run " +
		"`quorate help recovery`"
	recovers  = "`quorate etcd recover` repairs a lost quorum; for other failures, run `quorate help recovery`"
	restores  = "`quorate etcd restore SNAPSHOT` rolls the whole cluster back; for the alternatives, run `quorate help recovery`"
	proves    = "`quorate backup verify LOCATION` checks a backup, `quorate drill restore --from LOCATION` rehearses a restore"
	maintains = "`quorate keep` is the scheduled maintenance that spec.keep turns on; to reboot hosts, " + reboots
	logs      = "`quorate journal` shows what quorate did; a service's logs are on its host: journalctl -u SERVICE"
	edits     = "edit the cluster file directly; `quorate kubeconfig` creates a configuration for kubectl"
	lints     = "`quorate validate` checks the file without connecting to the hosts"
	undoes    = "to revert a change to the cluster file, restore the previous file and run `quorate plan`; " + rewinds
	logins    = "use ssh to log in to hosts; `quorate status` shows their addresses"
	releases  = "install another quorate release the way you installed this one; `quorate plan` then shows what changes on the hosts"
	defrags   = "`quorate etcd defrag` frees disk space; the API servers compact automatically"
	onLinux   = "lab hosts are systemd-nspawn containers: they need quorate on a Linux machine"
)

// elsewhere maps the commands of other tools to advice on what to use in quorate. A key is the words after "quorate", or their beginning.
var elsewhere = guesses(map[string]string{
	upgrades: "upgrade, update, set version, upgrade-cluster",
	creates:  "create, up, install, deploy, bootstrap, start, provision, new, setup, init cluster",
	removes:  "delete, destroy, remove, down, teardown, clean, wipe, plan destroy, delete cluster",
	detaches: "uninstall, unadopt, detach, eject, disown, unmanage",
	resizes:  "scale, add, add-node, join, node, expand, grow, shrink, replace, node add, hosts, workers",
	leaves: "remove-node, delete-node, delete node, remove node, node remove, node delete, delete host, remove host, evict, decommission, " +
		"etcd member remove",
	renews: "renew, rotate certs, rotate certificates, cert, certs, certificate, certificates, pki, ca, etcd renew",
	shows: "get, nodes, describe, info, ps, kubectl, list, ls, show, health, healthcheck, cluster-info, top, watch, ping, members list, " +
		"get nodes, cluster",
	kubectl: "drain, cordon, uncordon, taint, label, node drain, get pods, pods, apply-manifest, helm, addon, rollout",
	lets: "login, auth, credentials, get-kubeconfig, get kubeconfig, kubeconfig get, kubeconfig admin, kubeconfig merge, " +
		"kubeconfig create, context",
	reboots:                  "reboot, restart, stop, shutdown, halt, poweroff",
	maintains:                "maintenance",
	proves:                   "backup test, backup check, backup rehearse",
	repairs:                  "repair, fix, heal, sync, reconcile, converge, run, refresh, diff, drift, execute",
	takes:                    "import, migrate, convert, take-over, takeover, discover",
	checks:                   "check, preflight, test, verify, precheck, doctor file, doctor network",
	fetches:                  "images, pull, download, cache, prefetch, artifacts download, artifacts pull, artifacts images",
	did:                      "events, audit, log",
	saves:                    "backup create, backup save, save, snapshot, dump, etcd backup, etcd save, snapshot save",
	rewinds:                  "restore, rescue, undelete, backup recover",
	recovers:                 "recover",
	restores:                 "etcd snapshot restore, snapshot restore",
	logs:                     "logs",
	edits:                    "config, edit, set, export",
	lints:                    "lint, fmt, format",
	undoes:                   "rollback, revert",
	logins:                   "ssh, exec, shell, console",
	releases:                 "self-update, selfupdate, self-upgrade",
	"`quorate token create`": "token new, token generate, token add, create token, join-command, join command",
	"`quorate etcd status`":  "doctor etcd, etcd health, etcd endpoint, etcd check",
	"`quorate etcd members`": "etcd member, etcd list, etcd ls",
	defrags:                  "etcd compact, etcd compaction, etcd defragment, defragment",
	onLinux:                  "lab",
	"`quorate lab down`":     "lab destroy, lab delete, lab remove, lab rm",
	"`quorate lab up`":       "lab create, lab new",
})

// guesses inverts a map from advice to comma-separated commands.
func guesses(answers map[string]string) map[string]string {
	out := map[string]string{}
	for answer, typed := range answers {
		for one := range strings.SplitSeq(typed, ", ") {
			out[one] = answer
		}
	}
	return out
}

// instead returns the advice for arguments that a command does not accept, or "". Two words take precedence over one, because other tools
// delete clusters, nodes and hosts with the same verb.
func instead(path string, args []string) string {
	at := strings.TrimPrefix(path+" ", "quorate ")
	for n := min(len(args), 2); n > 0; n-- {
		if answer := elsewhere[at+strings.Join(args[:n], " ")]; answer != "" {
			return answer
		}
	}
	return ""
}

// otherFlags maps the endings of errors about other tools' flags to advice.
var otherFlags = map[string]string{
	"--dry-run": "`quorate plan` shows what would be done and changes nothing",
	"--short":   "`quorate version` prints a single line",
	"--client":  "`quorate version` only prints this binary's version",
	"--config":  "specify the cluster file with --file", "in -c": "specify the cluster file with -f",
	"--json":  "use --output json",
	"--watch": "repeat the command with watch(1)", "in -w": "repeat the command with watch(1)",
	"--auto-approve": "use --yes", "--force": "--yes skips confirmation; a refusal tells you which flag overrides it",
	"--assume-yes": "use --yes", "--non-interactive": "use --yes",
	"--kubeconfig": "quorate reaches the cluster over SSH and needs no kubeconfig",
	"--diff":       "`quorate plan` shows the difference",
	"--target":     "the whole file is always applied; whatever already matches it is left alone",
	"--limit":      "the whole file is always applied; whatever already matches it is left alone",
}
