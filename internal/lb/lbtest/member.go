package lbtest

import (
	"encoding/binary"
	"net/http"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// Member responds like an etcd member to Maintenance.Status over HTTP/2. Without a Status, it returns a gRPC error.
type Member struct {
	Status atomic.Pointer[etcdserverpb.StatusResponse]
}

// ServeHTTP implements http.Handler.
func (m *Member) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/version" {
		return
	}
	if r.URL.Path != "/etcdserverpb.Maintenance/Status" || r.ProtoMajor != 2 || r.Header.Get("Content-Type") != "application/grpc" {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/grpc")
	w.Header().Set("Trailer", "Grpc-Status, Grpc-Message")
	s := m.Status.Load()
	if s == nil {
		w.Header().Set("Grpc-Status", "14")
		w.Header().Set("Grpc-Message", "etcdserver: server stopped")
		return
	}
	text, _ := proto.Marshal(s)
	frame := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(text)))
	_, _ = w.Write(append(frame, text...))
	w.Header().Set("Grpc-Status", "0")
}
