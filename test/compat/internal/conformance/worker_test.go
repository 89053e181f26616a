//go:build integration && linux

package conformance

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
)

// The outcomes that workers report.
const (
	ok            = "ok"
	busy          = "busy"
	lost          = "lost"
	unavailable   = "unavailable"
	misconfigured = "misconfigured"
	badArgument   = "argument"
	cancelled     = "cancelled"
	workFailed    = "work"
	closed        = "closed"
	baseError     = "base"
)

// fields are those of a command. Durations are sent in milliseconds, and lists as lines. The value
// nil removes an earlier field.
type fields map[string]any

// unlimited is the value of wait_ms for a wait without a limit.
const unlimited = -1

// event is a line of a worker's output.
type event struct{ url.Values }

func (e event) kind() string { return e.Get("kind") }

func (e event) number(key string) int64 {
	n, _ := strconv.ParseInt(e.Get(key), 10, 64)
	return n
}

func (e event) names() []string { return strings.Split(e.Get("names"), "\n") }

func (e event) at() time.Time { return time.UnixMicro(e.number("at_us")) }

func (e event) String() string { return fmt.Sprintf("%s (%s)", e.kind(), e.Get("message")) }

// worker is a running worker program.
type worker struct {
	*process.Process
	input  *os.File
	queues sync.Map // a chan event for each ID and event name
}

// starting limits the workers that start at once, so that they do not starve running cases.
var starting = make(chan struct{}, 2)

func startWorker(group *process.Group, spec process.Spec) (_ *worker, err error) {
	starting <- struct{}{}
	defer func() { <-starting }()
	reader, input, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	w := &worker{input: input}
	spec.Stdin, spec.Stdout = reader, process.Lines(func(line []byte) {
		values, _ := url.ParseQuery(string(line)) // nothing waits for any other output
		w.queue(values.Get("id"), values.Get("event")) <- event{values}
	})
	if w.Process, err = group.Start(spec); err != nil {
		return nil, err
	}
	select {
	case <-w.queue("worker", "ready"):
		return w, nil
	case <-w.Exited():
	case <-time.After(timeout):
	}
	return nil, errors.New("the worker did not start:\n" + w.LogTail(20))
}

func (w *worker) queue(id, name string) chan event {
	queue, _ := w.queues.LoadOrStore(id+" "+name, make(chan event, 64))
	return queue.(chan event)
}

// ownWorker gives the run a process of its own, with these variables.
func (r *run) ownWorker(env ...string) *worker {
	r.Helper()
	return r.useWorker(r.program.spec(env...))
}

func (r *run) useWorker(spec process.Spec) *worker {
	r.Helper()
	group, _ := r.group()
	w, err := startWorker(group, spec)
	r.must(err)
	r.Cleanup(func() { w.input.Close() })
	r.worker = w
	return w
}

// awaitExit waits until the run's worker has exited without an error.
func (r *run) awaitExit() {
	r.Helper()
	r.eventually("the worker exits", func() bool { return !r.worker.Running() })
	r.must(r.worker.Wait(r.Context()))
}

// object is something in a worker that has an ID.
type object struct {
	r      *run
	worker *worker
	id     string
}

func newID() string { return strconv.FormatInt(counter.Add(1), 10) }

func (o object) send(op string, all ...fields) {
	o.r.Helper()
	values := url.Values{"op": {op}, "id": {o.id}}
	for _, some := range all {
		for key, value := range some {
			switch value := value.(type) {
			case nil:
				values.Del(key)
			case time.Duration:
				values.Set(key, fmt.Sprint(value.Milliseconds()))
			case []string:
				values.Set(key, strings.Join(value, "\n"))
			default:
				values.Set(key, fmt.Sprint(value))
			}
		}
	}
	if _, err := o.worker.input.WriteString(values.Encode() + "\n"); err != nil {
		o.r.Fatalf("%v; the worker's log:\n%s", err, o.worker.LogTail(20))
	}
}

// await returns the next event with the name.
func (o object) await(name string) event {
	o.r.Helper()
	e, _ := o.awaitEither(name, name)
	return e
}

// awaitEither returns the next event with one of two names. It prefers the first.
func (o object) awaitEither(first, second string) (e event, isFirst bool) {
	o.r.Helper()
	preferred, other := o.worker.queue(o.id, first), o.worker.queue(o.id, second)
	select {
	case e = <-preferred:
		return e, true
	case e = <-other:
		if first == second || len(preferred) == 0 {
			return e, false
		}
		other <- e
		return <-preferred, true
	case <-o.worker.Exited():
	case <-time.After(timeout):
	}
	o.r.Fatalf("the worker did not report %q; its log:\n%s", first, o.worker.LogTail(20))
	return e, false
}

// has reports whether an event with the name is waiting.
func (o object) has(name string) bool { return len(o.worker.queue(o.id, name)) > 0 }

// lacks fails the case with this problem if an event with the name is waiting.
func (o object) lacks(name, problem string) {
	o.r.Helper()
	if o.has(name) {
		o.r.Fatalf("%s: %v", problem, o.await(name).Values)
	}
}

// locker is a Locker in a worker.
type locker struct{ object }

// settings returns the arguments of a Locker for the endpoints, or else for the cluster's nodes.
func (r *run) settings(endpoints ...string) fields {
	if len(endpoints) == 0 {
		endpoints = r.cluster.Endpoints()
	}
	return fields{
		"endpoints": strings.Join(endpoints, ","), "tls_ca": r.cluster.App.CA,
		"user": r.user, "password": password,
	}
}

func (f fields) with(key string, value any) fields {
	changed := maps.Clone(f)
	changed[key] = value
	return changed
}

func (r *run) tryLocker(settings fields) (locker, event) {
	r.Helper()
	l := locker{object{r, r.worker, newID()}}
	l.send("locker", settings)
	return l, l.await("made")
}

func (r *run) lockerWith(settings fields) locker {
	r.Helper()
	l, made := r.tryLocker(settings)
	if made.kind() != ok {
		r.Fatalf("the constructor failed: %v", made)
	}
	return l
}

func (r *run) locker(endpoints ...string) locker {
	r.Helper()
	return r.lockerWith(r.settings(endpoints...))
}

// hold is an acquire and its block.
type hold struct {
	object
	// These are set when the block has been entered.
	token int64
	names []string
	at    time.Time
}

// start begins an acquire. Its wait is 30 s unless the options have another.
func (l locker) start(name string, options ...fields) *hold {
	l.r.Helper()
	h := &hold{object: object{l.r, l.worker, newID()}}
	base := fields{"locker": l.id, "name": name, "wait_ms": 30 * time.Second}
	h.send("hold", append([]fields{base}, options...)...)
	return h
}

// lock returns when the block has been entered.
func (l locker) lock(name string, options ...fields) *hold {
	l.r.Helper()
	return l.start(name, options...).entered()
}

// cycle takes a lock and releases it.
func (l locker) cycle(name string, options ...fields) {
	l.r.Helper()
	l.lock(name, options...).leave(ok)
}

func (h *hold) entered() *hold {
	h.r.Helper()
	e, entered := h.awaitEither("entered", "left")
	if outcome := e.Get("outcome"); outcome != "" {
		h.r.Fatalf("once gave %q, and did not run its work", outcome)
	}
	if !entered {
		h.r.Fatalf("the acquire failed: %v", e)
	}
	h.token, h.names, h.at = e.number("token"), e.names(), e.at()
	return h
}

// fails expects the acquire to fail with this outcome.
func (h *hold) fails(want string) event {
	h.r.Helper()
	e, entered := h.awaitEither("entered", "left")
	if entered {
		h.r.Fatalf("the block was entered, want %s", want)
	}
	return h.expect("the acquire", e, want)
}

// waiting expects the acquire to be still running.
func (h *hold) waiting() {
	h.r.Helper()
	if h.has("entered") {
		h.r.Fatal("the block was entered while another client had the lock")
	}
	if h.has("left") {
		h.r.Fatalf("the wait ended early: %v", h.await("left"))
	}
}

func (h *hold) check(margin time.Duration) event {
	h.r.Helper()
	h.send("check", fields{"margin_ms": margin})
	return h.await("checked")
}

// is expects check to have this outcome.
func (h *hold) is(want string) {
	h.r.Helper()
	h.expect("check", h.check(0), want)
}

// awaitLoss waits until the holder knows that its lock is lost.
func (h *hold) awaitLoss() {
	h.r.Helper()
	if h.r.program.signals {
		h.await("signalled")
	} else {
		h.r.eventually("check fails", func() bool { return h.check(0).kind() != ok })
	}
	h.is(lost)
}

// leave ends the block, and expects this outcome.
func (h *hold) leave(want string, options ...fields) event {
	h.r.Helper()
	h.send("leave", options...)
	return h.expect("leaving the block", h.await("left"), want)
}

func (o object) expect(what string, e event, want string) event {
	o.r.Helper()
	if e.kind() != want {
		o.r.Fatalf("%s gave %v, want %s", what, e, want)
	}
	if strings.Contains(e.Get("message"), "s3cr3t") {
		o.r.Errorf("the error has the password: %v", e)
	}
	return e
}
