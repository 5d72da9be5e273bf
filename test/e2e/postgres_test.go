//go:build lab

package e2e

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"
)

// postgres is a minimal client for a PostgreSQL server that asks for no password. It keeps its connection until that fails.
type postgres struct {
	address string
	conn    net.Conn
	in      *bufio.Reader
}

// query runs a statement, and returns the values of its only column. Without an error, the server has acknowledged the commit.
func (p *postgres) query(statement string) ([]string, error) {
	if p.conn == nil {
		if err := p.connect(); err != nil {
			return nil, err
		}
	}

	return p.exchange("Q", statement+"\x00")
}

func (p *postgres) connect() error {
	conn, err := net.DialTimeout("tcp", p.address, time.Second)
	if err != nil {
		return err
	}
	p.conn = conn
	p.in = bufio.NewReader(conn)

	const protocol3 = "\x00\x03\x00\x00"
	_, err = p.exchange("", protocol3+"user\x00postgres\x00\x00")
	return err
}

func (p *postgres) close() {
	if p.conn != nil {
		_ = p.conn.Close() // nothing is buffered
		p.conn = nil
	}
}

// exchange sends a message, and reads until the server is ready for the next one.
func (p *postgres) exchange(kind, body string) (values []string, err error) {
	if err := p.send(kind, body); err != nil {
		p.close()
		return nil, err
	}

	var rejected error
	for {
		kind, body, err := p.receive()
		if err != nil {
			p.close()
			return nil, err
		}

		switch kind {
		case 'D':
			values = append(values, string(body[6:])) // after the number of columns and the value's length
		case 'E', 'N': // a commit that no standby has confirmed may get just a warning
			rejected = fmt.Errorf("%s: %s", p.address, bytes.ReplaceAll(body, []byte{0}, []byte{' '}))
		case 'Z':
			return values, rejected
		}
	}
}

func (p *postgres) send(kind, body string) error {
	if err := p.conn.SetDeadline(time.Now().Add(15 * time.Second)); err != nil {
		return err
	}

	header := binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body)))
	_, err := p.conn.Write(append(header, body...))
	return err
}

func (p *postgres) receive() (kind byte, body []byte, err error) {
	var header [5]byte
	if _, err := io.ReadFull(p.in, header[:]); err != nil {
		return 0, nil, err
	}

	body = make([]byte, binary.BigEndian.Uint32(header[1:])-4)
	_, err = io.ReadFull(p.in, body)
	return header[0], body, err
}

// confirms returns nil if a query yields true.
func (p *postgres) confirms(question string) error {
	values, err := p.query(question)
	if err == nil && values[0] != "t" {
		return fmt.Errorf("%s: %s: got %q", p.address, question, values[0])
	}
	return err
}
