package balancer

import "time"

// MaxPause limits PauseEtcd. It is shorter than the timeout of an API server's etcd check.
const MaxPause = time.Second

// PauseEtcd holds back the requests to etcd members until ResumeEtcd is called, or for MaxPause. etcd fails or drops the requests that
// reach it while it transfers leadership, and API servers do not retry them.
func (b *Balancer) PauseEtcd() { b.etcd.Close(MaxPause) }

// ResumeEtcd forwards the requests that have been waiting.
func (b *Balancer) ResumeEtcd() { b.etcd.Open() }
