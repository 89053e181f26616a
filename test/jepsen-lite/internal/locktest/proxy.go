package locktest

import (
	"bytes"
	"io"
	"net"
	"sync"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/network"
	"github.com/coordd/coordd/transport/resp/wire"
)

// proxy gives each worker its own addresses. Like a TCP load balancer, it connects each client to
// the first server that accepts. It records the commands that pass.
type proxy struct {
	log     *commandLog
	serving sync.WaitGroup

	mu        sync.Mutex
	listeners []net.Listener
	conns     map[net.Conn]string // the worker of each client connection
	closed    bool
}

func newProxy(log *commandLog) *proxy { return &proxy{log: log, conns: map[net.Conn]string{}} }

// listen returns the addresses for a worker, one for each endpoint of the system.
func (p *proxy) listen(worker string, sys system, links *network.Net) ([]string, error) {
	through := map[string]string{} // by server; these addresses are subject to network faults
	for name, address := range sys.servers() {
		var err error
		if through[name], err = links.Reach(worker, name, address); err != nil {
			return nil, err
		}
	}
	var addresses []string
	for endpoint := range sys.endpoints() {
		listener, err := net.Listen("tcp", net.JoinHostPort(links.Host(), "0"))
		if err != nil {
			return nil, err
		}
		p.listeners = append(p.listeners, listener)
		addresses = append(addresses, listener.Addr().String())
		route := func() []string { return sys.route(worker, endpoint) }
		p.serving.Go(func() {
			for {
				client, err := listener.Accept()
				if err != nil {
					return
				}
				p.serving.Go(func() { p.serve(client, worker, route, through) })
			}
		})
	}
	return addresses, nil
}

func (p *proxy) serve(
	client net.Conn, worker string, route func() []string, through map[string]string,
) {
	defer p.remove(client)
	if !p.add(client, worker) {
		return
	}
	for _, name := range route() {
		server, err := net.DialTimeout("tcp", through[name], time.Second)
		if err == nil {
			p.relay(client, server, &connectionLog{log: p.log, worker: worker, server: name})
			return
		}
	}
}

func (p *proxy) relay(client, server net.Conn, log *connectionLog) {
	var replies sync.WaitGroup
	replies.Go(func() {
		forward(server, client, func(reply wire.Value) { log.reply(reply, history.Now()) })
		_ = client.Close()
	})
	forward(client, server, func(request wire.Value) { log.request(request, history.Now()) })
	_ = server.Close()
	replies.Wait()
}

// forward copies one direction of a connection, and observes each value before it is passed on.
// After bytes that are not RESP, such as an inline command, it only copies.
func forward(from io.Reader, to io.Writer, observe func(wire.Value)) {
	tee := &lateTee{from: from, to: to}
	values := wire.NewReplies(tee, wire.ReplyLimits{})
	for {
		value, err := values.Read()
		if err != nil {
			_, _ = io.Copy(io.Discard, tee) // either error ends the connection
			return
		}
		observe(value)
	}
}

// lateTee is like io.TeeReader, but writes bytes only when its reader asks for the next ones.
type lateTee struct {
	from    io.Reader
	to      io.Writer
	pending bytes.Buffer
}

func (t *lateTee) Read(buffer []byte) (int, error) {
	if _, err := t.pending.WriteTo(t.to); err != nil {
		return 0, err
	}
	n, err := t.from.Read(buffer)
	t.pending.Write(buffer[:n])
	return n, err
}

func (p *proxy) add(client net.Conn, worker string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns[client] = worker
	return !p.closed
}

func (p *proxy) remove(client net.Conn) {
	_ = client.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, client)
}

// disconnect closes the connections of a worker, so that it is routed again.
func (p *proxy) disconnect(worker string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for conn, owner := range p.conns {
		if owner == worker {
			_ = conn.Close()
		}
	}
}

func (p *proxy) close() {
	p.mu.Lock()
	p.closed = true
	for _, listener := range p.listeners {
		_ = listener.Close()
	}
	for conn := range p.conns {
		_ = conn.Close()
	}
	p.mu.Unlock()
	p.serving.Wait()
}
