package status

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// Text formats etcd's state: the members, what is down, and finally the quorum and fault tolerance.
func (e Etcd) Text() string {
	var b plain.Table
	if e.Cluster != "" {
		fmt.Fprintf(&b, "etcd cluster %s%s\n", e.Cluster, e.remembered())
	}
	if len(e.Members) > 0 {
		b.Row("HOST\tID\tVERSION\tROLE\tSTATE\tDATABASE\tQUOTA\tTERM\tINDEX\tAPPLIED\tREVISION")
	}
	for _, m := range e.Members {
		row := []string{string(m.Host), m.ID, "-", m.Role, m.state(), "-", "-", "-", "-", "-", "-"}
		if m.Asked {
			copy(row[5:], []string{m.database(), "-", fmt.Sprint(m.Term), fmt.Sprint(m.Index),
				fmt.Sprint(m.Applied), fmt.Sprint(m.Revision)})
			row[2] = m.Version
		}
		if m.Quota > 0 {
			row[6] = size(m.Quota)
		}
		fmt.Fprintln(&b, strings.Join(row, "\t"))
	}
	for _, p := range e.unknown() {
		fmt.Fprintf(&b, "UNKNOWN: %s\n", p)
	}
	for _, p := range e.down() {
		fmt.Fprintf(&b, "DOWN: %s\n", p)
	}
	fmt.Fprintln(&b, e.Tolerance)
	return b.String()
}

// MembersText formats the member list.
func (e Etcd) MembersText() string {
	var b plain.Table
	if r := e.remembered(); r != "" {
		fmt.Fprintln(&b, "members"+r)
	}
	b.Row("ID\tHOST\tPEER URL\tCLIENT URL\tROLE\tIN THE FILE")
	for _, m := range e.Members {
		role := m.Role
		if role == RoleLeader || role == RoleFollower {
			role = RoleVoter
		}
		fmt.Fprintln(&b, strings.Join([]string{m.ID, string(m.Host), dash(m.PeerURL), dash(m.ClientURL), role, yes(m.InFile, "")}, "\t"))
	}
	return b.String()
}

func (e Etcd) remembered() string {
	if e.Agreed {
		return ""
	}
	return " (one member's local view; there is no quorum to confirm it)"
}

func (m Member) state() string {
	switch {
	case m.Unknown:
		return "not queried"
	case !m.Healthy:
		return "DOWN"
	}
	return "healthy"
}

func (m Member) row() []string {
	state := m.state()
	if parts := append(lists.Map(m.Alarms, Alarm.String), m.Errors...); len(parts) > 0 {
		state = strings.Join(parts, "; ")
	}
	if !m.Asked {
		return []string{string(m.Host), m.ID, m.Role, state, "-", "-", "-", "-"}
	}
	return []string{string(m.Host), m.ID, m.Role, state, fmt.Sprint(m.Term), fmt.Sprint(m.Index),
		m.database(), m.Version}
}

// database describes the size of the database. etcd 3.3 does not report how much is in use.
func (m Member) database() string {
	if m.DBUsed == 0 {
		return size(m.DBSize)
	}
	return fmt.Sprintf("%s (%s used)", size(m.DBSize), size(m.DBUsed))
}
