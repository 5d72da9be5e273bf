package recovery

import (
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
	silent := s.table(&b)
	switch {
	case from != nil && from.is.Revision > 0:
		fmt.Fprintf(&b, "\netcd will be recovered on %s from %s (taken %s, revision %d).\n", do.At, from.given,
			from.is.Time.Local().Format(time.DateTime), from.is.Revision)
	case from != nil:
		fmt.Fprintf(&b, "\netcd will be recovered on %s from %s.\n", do.At, from.given)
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
	if ahead := s.ahead(do.At); from == nil && len(ahead) > 0 {
		fmt.Fprintf(&b, "  The logs on %s are further ahead, but were not chosen.\n", model.Join(ahead, ", "))
	}
	if len(silent) > 0 && from == nil {
		fmt.Fprintf(&b, "  If %s can be brought back with their disks, do that instead: then nothing is lost, and no recovery is needed.\n",
			model.Join(silent, ", "))
	}
	return b.String()
}

// table writes a table of each host's etcd data, and returns the hosts that could not be inspected.
func (s Survey) table(out io.Writer) (silent []model.HostID) {
	fmt.Fprintln(out, "etcd data found:")
	var rows plain.Table
	rows.Row("  HOST\tDATA\tREVISION\tTERM\tINDEX\tCLUSTER\tETCD")
	for _, id := range s.ob.Have.Critical() {
		d, asked := s.data[id]
		err, failed := s.errs[id]
		switch {
		case failed:
			silent = append(silent, id)
			fmt.Fprintf(&rows, "  %s\t?\t?\t?\t?\t?\t%s\n", id, strings.SplitN(err.Error(), "\n", 2)[0])
		case !asked:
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
	return silent
}

func number(n uint64) string {
	if n == 0 {
		return "?"
	}
	return fmt.Sprint(n)
}
