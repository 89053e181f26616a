package cluster

import (
	"bufio"
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/test/compat/resp"
)

// lossyProxy forwards connections to a server and drops the reply to the first SET … NX of each
// value: it closes the connection after the server has executed the command.
type lossyProxy struct {
	server string

	mu   sync.Mutex
	lost map[string]map[string]bool // values whose reply was dropped, by key
}

// LoseAnswers starts a lossy proxy for the servers at c.BadLine. It runs until ctx ends.
func (c *Cluster) LoseAnswers(ctx context.Context) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	c.BadLine = listener.Addr().String()
	line := &lossyProxy{server: c.Address, lost: map[string]map[string]bool{}}
	c.line = line
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go line.forward(client)
		}
	}()
	return nil
}

// AnswersLost returns the number of replies that were dropped for a lock.
func (c *Cluster) AnswersLost(name string) int {
	c.line.mu.Lock()
	defer c.line.mu.Unlock()
	return len(c.line.lost[name])
}

func (l *lossyProxy) forward(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", l.server)
	if err != nil {
		return
	}
	defer server.Close()
	var drop atomic.Int64 // number of the request whose reply is dropped; 0 for none
	go l.requests(client, server, &drop)
	replies := bufio.NewReader(server)
	for answered := int64(0); ; {
		reply, raw, err := resp.ReadValue(replies)
		if err != nil {
			return
		}
		if reply.Kind != '>' { // a push is not a reply
			answered++
		}
		if lost := drop.Load(); lost != 0 && answered == lost {
			return
		}
		if _, err := client.Write(raw); err != nil {
			return
		}
	}
}

func (l *lossyProxy) requests(client, server net.Conn, drop *atomic.Int64) {
	defer server.Close()
	requests := bufio.NewReader(client)
	for number := int64(1); ; number++ {
		// A request is an array, so the reply parser can read it.
		request, raw, err := resp.ReadValue(requests)
		if err != nil {
			return
		}
		if drop.Load() == 0 && l.shouldDrop(request.Elements) {
			drop.Store(number)
		}
		if _, err := server.Write(raw); err != nil {
			return
		}
	}
}

func (l *lossyProxy) shouldDrop(words []resp.Value) bool {
	if len(words) < 4 || !strings.EqualFold(words[0].Text, "set") {
		return false
	}
	isNX := func(option resp.Value) bool { return strings.EqualFold(option.Text, "nx") }
	if !slices.ContainsFunc(words[3:], isNX) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	name, value := words[1].Text, words[2].Text
	if l.lost[name] == nil {
		l.lost[name] = map[string]bool{}
	}
	known := l.lost[name][value]
	l.lost[name][value] = true
	return !known
}
