//go:build integration && linux

package conformance

import (
	"crypto/tls"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit/relay"
	"github.com/coordd/coordd/internal/testkit/respproxy"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The commands that cases look for.
const (
	open    = "SESSION.OPEN"
	renew   = "SESSION.RENEW"
	closing = "SESSION.CLOSE"
	acquire = "LOCK.ACQUIRE"
	await   = "LOCK.AWAIT"

	acquireAll = "LOCK.MACQUIRE"
	lockInfo   = "LOCK.INFO"
	jobDone    = "JOB.DONE"
)

// call is a request that a tap has seen.
type call struct {
	command string
	words   []string
	at      time.Time
	// connection numbers the tap's connections. pipelined means that an earlier request on the
	// connection had no reply yet.
	connection int
	pipelined  bool
	// reply is the node's, once it has been passed on.
	reply wire.Value
}

// option returns the word after an option such as WAIT.
func (c call) option(name string) string {
	i := slices.IndexFunc(c.words, func(word string) bool { return strings.EqualFold(word, name) })
	if i < 0 || i+1 == len(c.words) {
		return ""
	}
	return c.words[i+1]
}

// rule is called before a request is passed on, and the function that it may return before the
// reply is. Both may block, and may change their message.
type rule func(c call, request *respproxy.Message) (onReply func(*respproxy.Message))

// tap is a proxy with TLS in front of a node. It records the commands, and applies a rule to them.
type tap struct {
	*respproxy.Proxy
	r *run

	mu          sync.Mutex
	target      *cluster
	rule        rule
	onPush      func(*respproxy.Message)
	calls       []call
	connections int
}

func (r *run) tap() *tap {
	r.Helper()
	listener, err := tls.Listen("tcp", "127.0.0.1:0",
		&tls.Config{Certificates: []tls.Certificate{r.cluster.certificate}})
	r.must(err)
	t := &tap{r: r, target: r.cluster}
	t.Proxy = respproxy.Serve(r.Context(), listener, t.routes)
	r.Cleanup(t.checkConnections)
	return t
}

// tapped returns a Locker whose only endpoint is a new tap.
func (r *run) tapped() (locker, *tap) {
	r.Helper()
	t := r.tap()
	return r.locker(t.Address), t
}

func (t *tap) routes() []respproxy.Route {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.connections++
	type pending struct {
		index   int
		onReply func(*respproxy.Message)
	}
	connection, unanswered := t.connections, make(chan pending, 1<<12)
	outstanding := 0
	request := func(m *respproxy.Message) {
		words := m.Words()
		t.mu.Lock()
		c := call{
			command: strings.ToUpper(words[0]), words: words, at: time.Now(),
			connection: connection, pipelined: outstanding > 0,
		}
		p, rule := pending{index: len(t.calls)}, t.rule
		t.calls = append(t.calls, c)
		outstanding++
		t.mu.Unlock()
		if rule != nil {
			p.onReply = rule(c, m)
		}
		unanswered <- p
	}
	reply := func(m *respproxy.Message) {
		if m.Type == wire.Push {
			t.mu.Lock()
			onPush := t.onPush
			t.mu.Unlock()
			if onPush != nil {
				onPush(m)
			}
			return
		}
		p := <-unanswered
		if p.onReply != nil {
			p.onReply(m)
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		t.calls[p.index].reply = m.Value
		outstanding--
	}
	return []respproxy.Route{{
		Server: t.target.Nodes[0].RedisAddr, TLS: t.target.App.TLS, Request: request, Reply: reply,
	}}
}

// set replaces the rule. nil passes everything on.
func (t *tap) set(rule rule) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rule = rule
}

// beforePushes calls f with each push before it is passed on.
func (t *tap) beforePushes(f func(*respproxy.Message)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.onPush = f
}

// leadTo closes the connections, and connects new ones to another cluster.
func (t *tap) leadTo(target *cluster) {
	t.mu.Lock()
	t.target = target
	t.mu.Unlock()
	t.Disconnect()
}

// seen returns the calls of these commands, or all calls.
func (t *tap) seen(commands ...string) []call {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(t.calls), func(c call) bool { return !c.is(commands) })
}

func (c call) is(commands []string) bool {
	return len(commands) == 0 || slices.Contains(commands, c.command)
}

func (t *tap) accepted() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.connections
}

// awaitMore waits for further calls of a command.
func (t *tap) awaitMore(command string, count int) {
	t.r.Helper()
	want := len(t.seen(command)) + count
	t.r.eventually("the package sends "+command, func() bool { return len(t.seen(command)) >= want })
}

// gate returns a function that blocks until the other is called, or the run ends.
func (r *run) gate() (wait, open func()) {
	opened := make(chan struct{})
	return func() {
		select {
		case <-opened:
		case <-r.Context().Done():
		}
	}, sync.OnceFunc(func() { close(opened) })
}

// silence delays these commands, or all, until resume. They then reach the node.
func (t *tap) silence(commands ...string) (resume func()) {
	wait, resume := t.r.gate()
	t.set(func(c call, _ *respproxy.Message) func(*respproxy.Message) {
		if c.is(commands) {
			wait()
		}
		return nil
	})
	return resume
}

// refuse is a rule that answers these commands, or all, with an error and without running them.
func refuse(message string, commands ...string) rule {
	return func(c call, request *respproxy.Message) func(*respproxy.Message) {
		if !c.is(commands) {
			return nil
		}
		request.Raw = []byte("*1\r\n$4\r\nPING\r\n")
		return func(reply *respproxy.Message) {
			reply.Value, reply.Raw = wire.Value{}, []byte("-"+message+"\r\n")
		}
	}
}

// afterReply is a rule that calls f with each reply to these commands, or to all.
func afterReply(f func(*respproxy.Message), commands ...string) rule {
	return func(c call, _ *respproxy.Message) func(*respproxy.Message) {
		if c.is(commands) {
			return f
		}
		return nil
	}
}

// sessions returns the sessions that were opened through the tap.
func (t *tap) sessions() (ids []string) {
	for _, c := range t.seen(open) {
		if id := text(c.reply, "session"); id != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// awaitClosed waits until every session has ended for which the package has sent a request. Others
// are empty, and the package may never have learned of them.
func (t *tap) awaitClosed() {
	t.r.Helper()
	used := map[string]bool{}
	for _, c := range t.seen(acquire, acquireAll, "SEMAPHORE.ACQUIRE") {
		used[c.option("SESSION")] = true
	}
	for _, c := range t.seen(renew) {
		used[c.words[1]] = true
	}
	for id := range used {
		t.r.eventually("the session is closed", func() bool {
			return isError(t.r.do("SESSION.INFO", id), "NOSESSION")
		})
	}
}

// expectQuiet expects no call of these commands, or of any, for the duration.
func (t *tap) expectQuiet(d time.Duration, commands ...string) {
	t.r.Helper()
	before := len(t.seen(commands...))
	time.Sleep(d)
	if after := t.seen(commands...); len(after) > before {
		t.r.Fatalf("the package sent %s, want nothing", after[before].command)
	}
}

// checkConnections applies to every case with a tap.
func (t *tap) checkConnections() {
	renews := map[int]bool{}
	for _, c := range t.seen(renew) {
		renews[c.connection] = true
	}
	if slices.ContainsFunc(t.seen(await), func(c call) bool { return renews[c.connection] }) {
		t.r.Error("renewals share a connection with waits")
	}
}

// relay returns a TCP relay to the first node, with a delay in each direction.
func (r *run) relay(delay time.Duration) *relay.Relay {
	r.Helper()
	link, err := relay.NewDelayed("127.0.0.1:0", r.cluster.Nodes[0].RedisAddr, delay)
	r.must(err)
	r.Cleanup(link.Close)
	return link
}
