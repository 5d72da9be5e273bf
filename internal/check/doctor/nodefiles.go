package doctor

func (s *Seen) lostNodeFiles(found record) {
	for _, id := range s.LoggedIn() {
		if f, is := s.LostNodeFiles(id); is && s.hosts[id].Text("token") == "" { // with a bootstrap token, the kubelet has yet to join
			f.Host = string(id)
			found(f)
		}
	}
}
