package cli

import "strings"

const (
	upgrades = "write the new version into the cluster file (spec.kubernetes.version), then `quorate plan` and `quorate apply`"
	creates  = "`quorate init` writes a cluster file, `quorate apply` creates the cluster"
	removes  = "`quorate reset` removes quorate's components from hosts; to remove one host, take it out of the file and `quorate apply`"
	resizes  = "add hosts to the cluster file or take them out, then `quorate apply`"
	leaves   = "take the host out of the cluster file, then `quorate apply`: it drains the node first"
	renews   = "`quorate apply` renews certificates before they expire, and after; `quorate status` says when they do"
	shows    = "`quorate status` shows the nodes and what losing one would do; for kubectl: `quorate kubeconfig --merge`"
	kubectl  = "kubectl does that: `quorate kubeconfig --merge` makes it reach the cluster"
	lets     = "`quorate kubeconfig --merge` lets kubectl reach the cluster"
	reboots  = "over SSH, one host after the other: `quorate status` says before what losing it would do"
	repairs  = "`quorate plan` shows what differs from the file, `quorate apply` repairs it"
	takes    = "`quorate adopt` writes the cluster file of a cluster that runs"
	checks   = "`quorate validate` checks the file, `quorate doctor hosts` the machines"
	fetches  = "`quorate artifacts build` gets what a cluster needs, `quorate artifacts bundle` packs it for a machine without internet access"
	did      = "`quorate journal` shows what was done from this machine"
	saves    = "`quorate etcd snapshot save`"
	rewinds  = "`quorate etcd restore SNAPSHOT` takes the cluster back to a snapshot"
	logs     = "`quorate journal` shows what quorate did; logs of a service are on its host: journalctl -u SERVICE"
	edits    = "the cluster file is yours to edit; `quorate kubeconfig` creates one for kubectl"
	lints    = "`quorate validate` checks the file without the hosts"
	undoes   = "put the former cluster file back, then `quorate plan`; " + rewinds
	logins   = "hosts are reached by ssh; `quorate status` names their addresses"
	releases = "install another release of quorate as you did this one; `quorate plan` then shows what hosts get of it"
	defrags  = "`quorate etcd defrag` gives back the space; API servers compact by themselves"
	onLinux  = "lab hosts are systemd-nspawn containers: they need quorate on a Linux machine"
)

// elsewhere names what quorate has instead of commands that other tools have, by all that
// was typed after "quorate" or by its beginning.
var elsewhere = guesses(map[string]string{
	upgrades: "upgrade, update, set version, upgrade-cluster",
	creates:  "create, up, install, deploy, bootstrap, start, provision, new, setup, init cluster",
	removes:  "delete, destroy, uninstall, remove, down, teardown, clean, wipe, plan destroy, delete cluster",
	resizes:  "scale, add, add-node, join, node, expand, grow, shrink, replace, node add, hosts, workers",
	leaves: "remove-node, delete-node, delete node, remove node, node remove, node delete, delete host, remove host, evict, decommission, " +
		"etcd member remove",
	renews: "renew, rotate certs, rotate certificates, cert, certs, certificate, certificates, pki, ca, etcd renew",
	shows: "get, nodes, describe, info, ps, kubectl, list, ls, show, health, healthcheck, cluster-info, top, watch, ping, members list, " +
		"get nodes, cluster",
	kubectl: "drain, cordon, uncordon, taint, label, node drain, get pods, pods, apply-manifest, helm, addon, rollout",
	lets: "login, auth, credentials, get-kubeconfig, get kubeconfig, kubeconfig get, kubeconfig admin, kubeconfig merge, " +
		"kubeconfig create, context",
	reboots:                  "reboot, restart, stop, shutdown, maintenance, halt, poweroff",
	repairs:                  "repair, fix, heal, sync, reconcile, converge, run, refresh, diff, drift, execute",
	takes:                    "import, migrate, convert, take-over, takeover, discover",
	checks:                   "check, preflight, test, verify, precheck, doctor file, doctor network",
	fetches:                  "images, pull, download, cache, prefetch, artifacts download, artifacts pull, artifacts images",
	did:                      "events, history, audit, log",
	saves:                    "backup, save, snapshot, dump, etcd backup, etcd save, snapshot save",
	rewinds:                  "restore, etcd snapshot restore, snapshot restore",
	logs:                     "logs",
	edits:                    "config, edit, set, export",
	lints:                    "lint, fmt, format",
	undoes:                   "rollback, undo, revert",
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

// guesses are the answers by what is typed.
func guesses(answers map[string]string) map[string]string {
	out := map[string]string{}
	for answer, typed := range answers {
		for one := range strings.SplitSeq(typed, ", ") {
			out[one] = answer
		}
	}
	return out
}

// instead is the answer to words that a command does not have, "" when there is none. Two
// words count before one: others delete clusters, nodes and hosts.
func instead(path string, args []string) string {
	at := strings.TrimPrefix(path+" ", "quorate ")
	for n := min(len(args), 2); n > 0; n-- {
		if answer := elsewhere[at+strings.Join(args[:n], " ")]; answer != "" {
			return answer
		}
	}
	return ""
}

// otherFlags are the ends of errors about flags that other tools have.
var otherFlags = map[string]string{
	"--dry-run": "`quorate plan` shows what would be done and changes nothing",
	"--short":   "`quorate version` is one line",
	"--client":  "`quorate version` is that of this program",
	"--config":  "the cluster file is named with --file", "in -c": "the cluster file is named with -f",
	"--json":  "write --output json",
	"--watch": "repeat the command with watch(1)", "in -w": "repeat the command with watch(1)",
	"--auto-approve": "write --yes", "--force": "--yes asks nothing; what is refused names the flag that accepts it",
	"--assume-yes": "write --yes", "--non-interactive": "write --yes",
	"--kubeconfig": "quorate reaches the cluster over SSH, and needs none",
	"--diff":       "`quorate plan` is the difference",
	"--target":     "the whole file is applied; what is as the file says is left alone",
	"--limit":      "the whole file is applied; what is as the file says is left alone",
}
