package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/resp"
)

const (
	// segmentBytes is the size of a raft-wal segment; the write that seals one goes beyond it.
	segmentBytes = 8 << 20
	// Each write has three values of this size.
	largeValueBytes = 64000
	// stepTimeout bounds each wait of a round.
	stepTimeout = time.Minute
)

// killAll repeatedly kills all servers under load, and checks every acknowledged write. The
// commands restart and kill-all are two sets of defaults for it.
type killAll struct {
	rounds, clients, largeClients int
	load                          time.Duration

	servers *cluster.Cluster
	books   []*book
	writers []*largeWriter
	// firstToken belongs to a lock that is held throughout all rounds.
	firstToken, lastToken int64
}

func restartCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	return (&killAll{rounds: 3, clients: 16, load: 2 * time.Second}).command(set)
}

func killAllCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	return (&killAll{rounds: 200, largeClients: 2}).command(set)
}

func (k *killAll) command(set *flag.FlagSet) func(context.Context, *setup) error {
	set.IntVar(&k.rounds, "rounds", k.rounds, "how often all nodes are killed")
	set.IntVar(&k.clients, "clients", k.clients, "how many clients write small keys and take locks")
	set.IntVar(&k.largeClients, "large-clients", k.largeClients, "how many clients write large "+
		"values; with them and the wal store, every other kill is aimed at the end of a segment")
	set.DurationVar(&k.load, "load", k.load, "the least time under load before each kill")
	return k.run
}

func (k *killAll) start(ctx context.Context, s *setup) (err error) {
	for i := range k.clients {
		k.books = append(k.books, &book{prefix: fmt.Sprintf("restart:%d:", i), fence: s.fence()})
	}
	for i := range k.largeClients {
		k.writers = append(k.writers, &largeWriter{prefix: fmt.Sprintf("writer%d:", i)})
	}
	if k.rounds < 1 || len(k.books)+len(k.writers) == 0 {
		return errors.New("at least one round and one client are needed")
	}
	// Frequent snapshots keep restarts short, and make kills hit snapshots and compactions.
	if k.largeClients > 0 && s.snapshotEntries == wholeLog {
		s.snapshotEntries = 100
	}
	if k.servers, err = s.startOwn(ctx); err == nil && s.fence() {
		k.firstToken, err = k.takeLock(ctx, "held")
	}
	return err
}

func (k *killAll) run(ctx context.Context, s *setup) error {
	if err := k.start(ctx, s); err != nil {
		return err
	}
	aimed, hits := 0, 0
	for round := 1; round <= k.rounds; round++ {
		aim := round%2 == 1 && k.largeClients > 0 && s.fence() && s.logStore != "bolt"
		sealed, err := k.round(ctx, round, aim)
		if err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		if aim {
			aimed++
			hits += min(sealed, 1)
		}
		s.printf("round %d: all nodes killed; none of %d acknowledged writes is lost\n",
			round, k.acknowledged())
	}
	if aimed > 0 {
		s.printf("%d of %d aimed kills met a rotation\n", hits, aimed)
		if hits == 0 {
			return errors.New("the recovery of a rotation was not tested; run more rounds")
		}
	}
	if !s.fence() {
		return nil
	}
	return k.runReadme(ctx, s, k.servers.Binary)
}

func (k *killAll) acknowledged() (writes int) {
	for _, w := range k.writers {
		writes += len(w.acknowledged)
	}
	for _, b := range k.books {
		writes += b.writes - len(b.unknown) + int(b.counter)
	}
	return writes
}

// round kills, restarts and checks the cluster. It returns how many nodes died in a rotation.
func (k *killAll) round(ctx context.Context, round int, aim bool) (sealed int, err error) {
	leader, _, err := k.servers.Leader(ctx)
	if err != nil {
		return 0, err
	}
	loadCtx, stop := context.WithTimeout(ctx, k.load+stepTimeout)
	defer stop()
	var load, kills sync.WaitGroup
	flowing := make(chan struct{})
	wrote := sync.OnceFunc(func() { close(flowing) })
	for _, w := range k.writers {
		load.Go(func() { w.run(loadCtx, leader.RedisAddr, wrote) })
	}
	write := func(ctx context.Context, client int, c *loadClient) error {
		err := k.books[client].write(ctx, c)
		if err == nil {
			wrote()
		}
		return err
	}
	load.Go(func() { runLoad(loadCtx, k.servers.Address, k.clients, write) })
	select {
	case <-flowing:
		if aim {
			err = errors.Join(testkit.Sleep(loadCtx, k.load), k.awaitRotation(loadCtx))
		} else {
			err = testkit.Sleep(loadCtx, k.load+rand.N(300*time.Millisecond))
		}
	case <-loadCtx.Done():
		err = fmt.Errorf("no write was acknowledged: %w", loadCtx.Err())
	}
	for _, node := range k.servers.Nodes {
		if !node.Running() {
			err = errors.Join(err,
				fmt.Errorf("%s exited unexpectedly:\n%s", node.Name, node.Process.LogTail(5)))
		}
		kills.Go(node.Kill)
	}
	kills.Wait()
	stop()
	load.Wait()
	if err != nil {
		return 0, err
	}
	sealed = k.sealedNodes()
	if err := k.servers.Start(ctx); err != nil {
		return sealed, err
	}
	return sealed, k.verify(ctx, round)
}

// awaitRotation returns when a majority has sealed a segment but not started the next. Lagging
// nodes may never coincide, so after a second one node is enough.
func (k *killAll) awaitRotation(ctx context.Context) error {
	for began := time.Now(); ctx.Err() == nil; time.Sleep(200 * time.Microsecond) {
		if sealed := k.sealedNodes(); sealed > 1 || sealed > 0 && time.Since(began) > time.Second {
			return nil
		}
	}
	return fmt.Errorf("no segment was seen full: %w", ctx.Err())
}

// sealedNodes counts the nodes whose newest segment is full.
func (k *killAll) sealedNodes() (nodes int) {
	for _, node := range k.servers.Nodes {
		files, _ := filepath.Glob(filepath.Join(node.DataDir, "raft", "wal", "*.wal"))
		if len(files) == 0 {
			continue
		}
		if info, err := os.Stat(slices.Max(files)); err == nil && info.Size() > segmentBytes {
			nodes++
		}
	}
	return nodes
}

// verify checks the writes of all rounds so far, the tokens, and that every node stores entries.
func (k *killAll) verify(ctx context.Context, round int) error {
	for _, w := range k.writers {
		if err := w.verify(ctx, k.query); err != nil {
			return err
		}
	}
	if err := k.auditBooks(ctx); err != nil || !k.servers.IsCoordd {
		return err
	}
	held, err := k.query(ctx, "FENCE", "held", "me")
	if token, _ := held.Int(); err != nil || token != k.firstToken {
		return errors.Join(err, fmt.Errorf("the lock with token %d now has %s", k.firstToken, held))
	}
	if _, err := k.takeLock(ctx, fmt.Sprint("round", round)); err != nil {
		return err
	}
	for {
		index, err := k.servers.SameState(ctx)
		if err != nil || int64(index) >= k.lastToken {
			return err
		}
	}
}

func (k *killAll) auditBooks(ctx context.Context) error {
	leader, _, err := k.servers.Leader(ctx)
	if err != nil {
		return err
	}
	conn, err := resp.Dial(ctx, leader.RedisAddr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	for _, b := range k.books {
		problems, err := b.audit(conn)
		if err != nil {
			return err
		}
		if len(problems) > 0 {
			return fmt.Errorf("writes are lost or wrong:\n%s", strings.Join(firstFew(problems), "\n"))
		}
	}
	return nil
}

// takeLock takes a new lock for a day, and checks that its token is above all earlier ones.
func (k *killAll) takeLock(ctx context.Context, name string) (int64, error) {
	if _, err := k.query(ctx, "SET", name, "me", "NX", "PX", "86400000"); err != nil {
		return 0, err
	}
	reply, err := k.query(ctx, "FENCE", name, "me")
	token, _ := reply.Int()
	if err != nil || token <= k.lastToken {
		return 0, errors.Join(err, fmt.Errorf("%s has token %s after %d", name, reply, k.lastToken))
	}
	k.lastToken = token
	return token, nil
}

// query sends an idempotent command to a random node, and retries it during an election.
func (k *killAll) query(ctx context.Context, args ...string) (resp.Value, error) {
	for end := time.Now().Add(stepTimeout); ; time.Sleep(50 * time.Millisecond) {
		var reply resp.Value
		conn, err := resp.Dial(ctx, k.servers.Nodes[rand.N(len(k.servers.Nodes))].RedisAddr)
		if err != nil {
			return reply, err
		}
		conn.Timeout = stepTimeout
		reply, err = conn.Do(args...)
		_ = conn.Close()
		if err == nil || time.Now().After(end) {
			return reply, err
		}
	}
}

// runReadme runs the commands of the README, each on a different node.
func (k *killAll) runReadme(ctx context.Context, s *setup, binary string) error {
	for i, step := range []struct{ line, want string }{
		{"SET job me NX PX 30000", "OK"},
		{"FENCE job me", "(integer) "},
		{"SET job you NX PX 30000", "(nil)"},
	} {
		cli := exec.CommandContext(ctx, binary, append([]string{"cli"}, strings.Fields(step.line)...)...)
		cli.Env = append(os.Environ(), "COORDD_ENDPOINTS="+k.servers.Nodes[i].RedisAddr)
		output, err := cli.CombinedOutput()
		s.printf("$ coordd cli %s\n%s", step.line, output)
		rest, found := strings.CutPrefix(strings.TrimSpace(string(output)), step.want)
		if token, _ := strconv.ParseInt(rest, 10, 64); rest != "" && token <= k.lastToken {
			return fmt.Errorf("want a token above %d", k.lastToken)
		}
		if err != nil || !found {
			return errors.Join(err, fmt.Errorf("want %q", step.want))
		}
	}
	return nil
}
