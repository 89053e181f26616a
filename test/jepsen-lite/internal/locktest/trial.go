package locktest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

const (
	// calmTime is how long the workers run before the first fault.
	calmTime = 5 * time.Second
	// assumedTTL sets the length of faults if the TTL is unknown.
	assumedTTL = 2 * time.Second
	// healTimeout limits how long the servers may take to start or to elect a leader.
	healTimeout = time.Minute
)

// trial runs the program against one system.
type trial struct {
	options      Options
	name         string
	dir, dataDir string
	names        []string // of the workers
	fail         context.CancelCauseFunc

	group    *process.Group
	links    *network.Net
	system   system
	proxy    *proxy
	commands *commandLog
	workers  *workers

	ttl    atomic.Int64  // in nanoseconds; 0 while it is unknown
	work   time.Duration // the longest work before the first fault
	record record
}

// runTrial returns what happened. If the trial ended early, the record has a problem.
func runTrial(ctx context.Context, options Options, name string) *record {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	t := &trial{
		options: options, name: name, dir: filepath.Join(options.Out, name), fail: fail,
		commands: newCommandLog(), links: network.New(options.Seed),
		record: record{system: name, start: history.Now(), planned: options.Faults},
	}
	t.ttl.Store(int64(options.TTL))
	t.group, t.proxy = process.NewGroup(t.dir), newProxy(t.commands)
	t.workers = &workers{
		group: t.group, fail: fail,
		specs: map[string]process.Spec{}, running: map[string]*worker{},
	}
	err := t.start(ctx)
	if err == nil {
		err = t.run(ctx)
	}
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		t.record.problem = err.Error()
		options.Progress(fmt.Sprintf("%s: stopped early", name))
	}
	t.stop()
	for _, h := range t.workers.holds {
		t.record.holds = append(t.record.holds, *h)
	}
	t.record.commands, t.record.ttl = t.commands.all(), time.Duration(t.ttl.Load())
	return &t.record
}

func (t *trial) start(ctx context.Context) (err error) {
	if err := os.MkdirAll(t.dir, 0o755); err != nil {
		return err
	}
	if t.dataDir, err = os.MkdirTemp(t.dir, "data-"); err != nil {
		return err
	}
	for i := range t.options.Workers {
		t.names = append(t.names, "worker"+strconv.Itoa(i+1))
	}
	sys, err := t.newSystem()
	if err != nil {
		return err
	}
	t.system = sys
	if err := t.heal(ctx); err != nil {
		return err
	}
	for _, name := range t.names {
		addresses, err := t.proxy.listen(name, t.system, t.links)
		if err != nil {
			return err
		}
		t.workers.specs[name] = process.Spec{
			Name: name, Path: t.options.Program[0], Args: t.options.Program[1:],
			Env: []string{"LOCK_SYSTEM=" + t.name, "LOCK_SERVERS=" + strings.Join(addresses, ",")},
		}
		if err := t.workers.start(name); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) stop() {
	t.workers.killAll()
	if t.system != nil {
		t.system.killAll()
	}
	t.group.Close(time.Second)
	t.links.Close()
	t.proxy.close()
	_ = os.RemoveAll(t.dataDir)
}

func (t *trial) heal(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, healTimeout)
	defer cancel()
	t.links.Heal()
	return t.system.heal(ctx)
}

func (t *trial) run(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() { t.watch(ctx) })
	if err := t.observe(ctx); err != nil {
		return err
	}
	// All systems draw the same numbers, and so get the faults in the same order.
	random := rand.New(rand.NewPCG(t.options.Seed, 0))
	for round := range t.options.Rounds {
		for _, i := range random.Perm(len(faults)) {
			if !slices.Contains(t.options.Faults, faults[i].name) {
				continue
			}
			t.options.Progress(fmt.Sprintf("%s: round %d of %d, %s",
				t.name, round+1, t.options.Rounds, faults[i].name))
			if err := t.inject(ctx, faults[i]); err != nil {
				return fmt.Errorf("%s failed: %w", faults[i].name, err)
			}
			calm := time.Duration(300+random.IntN(700)) * time.Millisecond
			if err := testkit.Sleep(ctx, calm); err != nil {
				return err
			}
		}
	}
	return nil
}

// watch ends the trial if the program hangs. This also ends every wait for a worker.
func (t *trial) watch(ctx context.Context) {
	for testkit.Sleep(ctx, 250*time.Millisecond) == nil {
		// A new leader of coordd may start the TTL again.
		timeout := t.options.Timeout + 2*time.Duration(t.ttl.Load())
		if err := t.workers.checkProgress(timeout, t.commands); err != nil {
			t.fail(err)
			return
		}
	}
}

// observe lets the workers run without faults. It measures the TTL and the work, and checks that
// the program uses the servers.
func (t *trial) observe(ctx context.Context) error {
	var end time.Time
	for samples := 0; end.IsZero() || time.Now().Before(end); {
		h := t.workers.intercept(ctx, time.Second)
		if h == nil {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			continue
		}
		if end.IsZero() {
			end = time.Now().Add(calmTime)
		}
		if t.options.TTL == 0 && samples < 10 && t.measureTTL(h.name) {
			samples++
		}
		h.proceed()
	}
	if err := t.awaitWrite(ctx); err != nil {
		return err
	}
	t.workers.anyHold(0, func(h *hold) bool {
		if h.wrote {
			t.work = max(t.work, time.Duration(h.end-h.answered))
		}
		return false
	})
	switch used := t.commands.serversUsed(); {
	case used == 0:
		return errors.New("the program has sent no command to the address in LOCK_SERVERS")
	case used <= t.system.endpoints()/2:
		return fmt.Errorf("the program uses only %d of the %d addresses in LOCK_SERVERS, so it "+
			"does not run Redlock; select the other systems with --systems", used,
			t.system.endpoints())
	}
	return nil
}

// measureTTL asks the server how long the lock of a holder has left. That works with every library,
// including those that set the TTL in a script. The result is a lower bound.
func (t *trial) measureTTL(worker string) bool {
	for _, c := range slices.Backward(t.commands.all()) {
		if c.worker != worker || !c.maySetTTL() || !c.succeeded() {
			continue
		}
		age := history.Now() - c.answered
		reply, err := respclient.Once(t.system.servers()[c.server], serverTimeout, "PTTL", c.key)
		left, _ := reply.Int()
		if err != nil || left <= 0 {
			return false
		}
		t.ttl.Store(max(t.ttl.Load(), left*int64(time.Millisecond)+age))
		return true
	}
	return false
}

func (t *trial) lockTTL() time.Duration { return cmp.Or(time.Duration(t.ttl.Load()), assumedTTL) }

// holderTimeout is how long a fault waits for a holder. It is shorter than the timeout of watch.
func (t *trial) holderTimeout() time.Duration {
	return time.Duration(t.ttl.Load()) + t.options.Timeout/2
}

// awaitWrite waits until a worker has begun and ended.
func (t *trial) awaitWrite(ctx context.Context) error {
	since := history.Now()
	for !await(ctx, time.Minute, func() bool { return t.workers.wroteSince(since) }) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

// inject injects one fault, and waits until the servers and the workers have recovered.
func (t *trial) inject(ctx context.Context, f fault) error {
	this := injection{fault: f, from: history.Now()}
	defer func() {
		this.until = history.Now()
		t.record.injections = append(t.record.injections, this)
	}()
	limited, cancel := context.WithTimeout(ctx, healTimeout+t.lockTTL()+3*t.holderTimeout())
	defer cancel()
	if f.prepare != nil {
		if err := f.prepare(limited, t); err != nil {
			return err
		}
	}
	if h := t.workers.intercept(limited, t.holderTimeout()); h != nil {
		first := len(t.record.notes)
		hit, err := f.inject(limited, t, h)
		h.proceed()
		if err != nil {
			return err
		}
		// On a busy machine, the holder may have left before the fault's first action.
		t.workers.locked(func() {
			this.hit = hit && (h.hold.end == 0 || h.hold.end > t.record.notes[first].at)
		})
	}
	if err := t.heal(ctx); err != nil {
		return err
	}
	t.note("the servers and the network are healthy")
	return t.awaitWrite(ctx)
}

// note records an action of the harness. Only the trial's own goroutine may call it.
func (t *trial) note(format string, arguments ...any) {
	t.record.notes = append(t.record.notes, note{history.Now(), fmt.Sprintf(format, arguments...)})
}
