package main

import (
	"io"
	"net"
)

// plainProxy is the simplest proxy with package net, which uses splice: no checks, counters or retries. It listens on the first
// address.
func plainProxy(addresses []string) error {
	l, err := net.Listen("tcp", addresses[0])
	if err != nil {
		return err
	}
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
	}
	for n := 0; ; n++ {
		client, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			server, err := net.Dial("tcp", addresses[1+n%backends])
			if err != nil {
				client.Close()
				return
			}
			go pass(server, client)
			pass(client, server)
		}()
	}
}
