package health

// noteLeader records the leader that b reports. A member forwards writes to its leader. If that becomes unreachable, the writes are lost
// and etcd fails them only after its own timeout (7 s by default). So once b follows a new leader while the old one is Gone, its
// sessions are reset, and clients get an error now and retry. Nothing is reset if the old leader is unknown, or is healthy and so
// received everything.
func (m *Machine) noteLeader(b *backend, a Answer) {
	before := b.leader
	b.self, b.leader = a.Self, a.Leader
	if before == "" || a.Leader == "" || before == a.Leader || before == a.Self {
		return
	}
	for _, old := range m.backends {
		if old != b && old.self == before && old.state == Gone {
			m.do.Reset = append(m.do.Reset, b.name)
			return
		}
	}
}
