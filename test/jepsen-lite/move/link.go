package move

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// link relays connections to one server, and can hold, delay or end what clients send. What it has
// accepted is delivered even if the sender has gone by then, as a network would.
type link struct {
	listener net.Listener
	server   string

	mu      sync.Mutex
	changed *sync.Cond
	held    bool
	delay   time.Duration
	trigger *trigger
	conns   map[net.Conn]bool
}

// trigger runs an action once, before the first bytes that contain a text are passed on. Several
// links may share it.
type trigger struct {
	text   string
	fired  atomic.Bool
	action func()
}

func newLink(server string) (*link, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &link{listener: listener, server: server, conns: map[net.Conn]bool{}}
	l.changed = sync.NewCond(&l.mu)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go l.relay(conn)
		}
	}()
	return l, nil
}

func (l *link) address() string { return l.listener.Addr().String() }

// set changes the link's fields.
func (l *link) set(change func(*link)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(l)
	l.changed.Broadcast()
}

func heal(l *link) { l.held, l.delay, l.trigger = false, 0, nil }

func hold(l *link) { l.held = true }

func reset(l *link) {
	for conn := range l.conns {
		conn.Close()
	}
}

func (l *link) close() {
	_ = l.listener.Close()
	l.set(reset)
	l.set(heal)
}

func (l *link) relay(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", l.server)
	if err != nil {
		return
	}
	defer server.Close()
	l.set(func(l *link) { l.conns[client] = true })
	defer l.set(func(l *link) { delete(l.conns, client) })
	go func() {
		_, _ = server.(*net.TCPConn).WriteTo(client)
		client.Close()
	}()
	buffer := make([]byte, 64<<10)
	for {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		l.mu.Lock()
		for l.held {
			l.changed.Wait()
		}
		delay, trigger := l.delay, l.trigger
		l.mu.Unlock()
		if trigger != nil && bytes.Contains(buffer[:n], []byte(trigger.text)) &&
			!trigger.fired.Swap(true) {
			trigger.action()
		}
		time.Sleep(delay)
		if _, err := server.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// links are those of one process: to Redis, and to each node.
type links struct {
	redis *link
	nodes []*link
}

func (l links) setNodes(change func(*link)) {
	for _, each := range l.nodes {
		each.set(change)
	}
}

func (l links) setAll(change func(*link)) {
	l.redis.set(change)
	l.setNodes(change)
}
