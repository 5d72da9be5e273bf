package fleet

import (
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// link is a pair of TUN devices that delays every packet, like netem, which not every kernel has. So TCP's handshake, slow start and
// acknowledgements all see the delay. It neither limits the bandwidth nor drops packets.
type link struct {
	ends  [2]*os.File
	bytes [2]atomic.Int64 // read from each end
}

func newLink(near, far string, delay time.Duration) (l *link, err error) {
	l = &link{}
	for i, name := range []string{near, far} {
		if l.ends[i], err = openTUN(name); err != nil {
			l.close()
			return nil, fmt.Errorf("create the TUN device %s: %w", name, err)
		}
	}
	go l.relay(0, delay)
	go l.relay(1, delay)
	return l, nil
}

func openTUN(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		_ = unix.Close(fd) // nothing was written
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// relay passes packets from one end to the other until the link is closed.
func (l *link) relay(from int, delay time.Duration) {
	type packet struct {
		due  time.Time
		data []byte
	}
	queue := make(chan packet, 1<<16)
	defer close(queue)
	go func() {
		for p := range queue {
			time.Sleep(time.Until(p.due))
			_, _ = l.ends[1-from].Write(p.data) // it fails while that end is down
		}
	}()
	for buffer := make([]byte, 1<<16); ; {
		n, err := l.ends[from].Read(buffer)
		if err != nil {
			return
		}
		l.bytes[from].Add(int64(n))
		queue <- packet{time.Now().Add(delay), slices.Clone(buffer[:n])}
	}
}

func (l *link) close() {
	for _, end := range l.ends {
		_ = end.Close() // it may be nil
	}
}
