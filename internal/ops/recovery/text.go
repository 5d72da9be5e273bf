package recovery

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/plain"
)

// Before describes the newest revision found before the recovery, and the snapshot's revision.
func (s Survey) Before(from *Source) string {
	text := fmt.Sprintf("the newest revision found was %d", s.newest())
	if s.newest() == 0 && from != nil && from.is.Revision > 0 {
		return fmt.Sprintf("the snapshot's revision is %d", from.is.Revision)
	}
	if from != nil && from.is.Revision > 0 {
		text += fmt.Sprintf(", the snapshot's is %d", from.is.Revision)
	}
	return text
}

// Text describes the data that was found, and what the recovery will lose.
func (s Survey) Text(do goal.Recovery, from *Source) string {
	var b strings.Builder
	unreachable := s.table(&b)
	switch {
	case from != nil && !from.time.IsZero():
		fmt.Fprintf(&b, "\netcd will be recovered on %s from %s (revision %d, with writes until about %s).\n", do.At, from.given,
			from.is.Revision, from.time.Local().Format(time.DateTime))
	case from != nil:
		fmt.Fprintf(&b, "\netcd will be recovered on %s from %s.\n", do.At, dataOf(do))
	default:
		fmt.Fprintf(&b, "\netcd will be recovered on %s from that member's data (revision %s or slightly later).\n", do.At,
			number(uint64(s.data[do.At].Revision)))
	}
	if len(do.NewHosts) > 0 {
		fmt.Fprintf(&b, "New hosts that will be set up with the cluster's keys: %s.\n", strings.Join(do.NewHosts, ", "))
	}
	b.WriteString("\nWhat will be lost:\n")
	more := slices.DeleteFunc(s.survivor().MayHoldMore, func(id model.HostID) bool { return id == do.At })
	switch {
	case from != nil:
		fmt.Fprintf(&b, "  Everything written after the snapshot (%s).\n", s.Before(from))
		for _, note := range from.notes {
			fmt.Fprintf(&b, "  %s\n", note)
		}
	case len(more) > 0:
		fmt.Fprintf(&b, "  Any writes that %s acknowledged after revision %s, if they were ahead: they could not be observed, or their data "+
			"cannot be read.\n",
			model.Join(more, ", "), number(uint64(s.data[do.At].Revision)))
	default:
		b.WriteString("  Any later writes that the other members acknowledged.\n")
	}
	if from == nil {
		fmt.Fprintf(&b, "  The last writes on %s, if etcd cannot replay its write-ahead log: then only the database file is used.\n", do.At)
	}
	if slices.ContainsFunc(s.ob.Have.Critical(), func(id model.HostID) bool { return s.data[id].V2 }) {
		b.WriteString("  All keys in etcd's v2 store, which has been written to: flannel and Calico may keep their configuration there.\n" +
			"  If etcd still responds, copy them first (ETCDCTL_API=2 etcdctl ls --recursive lists them), and set them again afterwards.\n")
	}
	if ahead := s.ahead(do.At); from == nil && len(ahead) > 0 {
		fmt.Fprintf(&b, "  The logs on %s are further ahead, but were not chosen.\n", model.Join(ahead, ", "))
	}
	if len(unreachable) > 0 && from == nil {
		fmt.Fprintf(&b, "  If %s can be brought back with their disks, do that instead: then nothing is lost, and no recovery is needed.\n",
			model.Join(unreachable, ", "))
	}
	return b.String()
}

// Warnings returns what the operator must know besides what is lost, starting with what becomes of an interrupted recovery.
func (s Survey) Warnings(do goal.Recovery, from *Source) (all []string) {
	for _, id := range s.ob.Have.Critical() {
		earlier, recorded := s.ob.Recorded(id)
		switch binding := s.ob.Have.Hosts[id].Etcd.Recovery.IsBinding(); {
		case !recorded:
		case earlier.ID == do.ID && binding:
			all = append(all, fmt.Sprintf("This resumes the interrupted recovery on %s from %s. It has already replaced etcd's data, so no "+
				"other snapshot or backup is used.", id, dataOf(do)))
		case earlier.ID == do.ID:
			all = append(all, fmt.Sprintf("This resumes the interrupted recovery on %s from %s.", id, dataOf(do)))
		default:
			all = append(all, fmt.Sprintf("This does not resume the unfinished recovery on %s from %s. It starts over from %s.", id,
				dataOf(earlier), dataOf(do)))
		}
	}
	if from != nil {
		all = append(all, from.warnings...)
	}
	if text := from.Afterwards(); text != "" {
		all = append(all, text)
	}
	return all
}

// Afterwards returns what the operator has to do once the data is restored, or "". A nil Source has nothing.
func (s *Source) Afterwards() string {
	if s == nil {
		return ""
	}
	return s.afterwards
}

// dataOf describes the data of a recovery, as far as its record does.
func dataOf(r goal.Recovery) string {
	text := cmp.Or(r.From, "that member's data")
	if r.Location != "" {
		text += " in " + r.Location
	}
	if r.Revision > 0 {
		text += fmt.Sprintf(" (revision %d)", r.Revision)
	}
	return text
}

// table writes a table of each host's etcd data, and returns the hosts that could not be inspected.
func (s Survey) table(out io.Writer) (unreachable []model.HostID) {
	fmt.Fprintln(out, "etcd data found:")
	var rows plain.Table
	rows.Row("  HOST\tDATA\tREVISION\tTERM\tINDEX\tCLUSTER\tETCD")
	for _, id := range s.ob.Have.Critical() {
		d, queried := s.data[id]
		err, failed := s.errs[id]
		switch {
		case failed:
			unreachable = append(unreachable, id)
			fmt.Fprintf(&rows, "  %s\t?\t?\t?\t?\t?\t%s\n", id, strings.SplitN(err.Error(), "\n", 2)[0])
		case !queried:
		case !d.There:
			fmt.Fprintf(&rows, "  %s\tnone\t\t\t\t\t\n", id)
		default:
			of, state := d.Cluster, "stopped"
			if slices.Contains(s.ob.Superseded(), of) {
				of += " (superseded)"
			}
			if d.Running != "" {
				state = "runs"
			}
			if d.Problem != "" {
				state += "; " + d.Problem
			}
			fmt.Fprintf(&rows, "  %s\t%.1f MiB\t%s\t%s\t%s\t%s\t%s\n", id, float64(d.Bytes)/(1<<20), number(uint64(d.Revision)), number(d.Term),
				number(d.Index), of, state)
		}
	}
	fmt.Fprint(out, rows.String())
	return unreachable
}

func number(n uint64) string {
	if n == 0 {
		return "?"
	}
	return fmt.Sprint(n)
}
