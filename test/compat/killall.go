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
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/resp"
)

const (
	// segmentBytes is the size of a raft-wal segment; the write that seals one goes beyond it.
	segmentBytes = 8 << 20
	// Each write has three values of this size.
	largeValueBytes = 64000
	largeWriters    = 2
	// stepTimeout bounds each wait of a round.
	stepTimeout = time.Minute
)

// killAll repeatedly kills all nodes during large writes.
type killAll struct {
	rounds  int
	servers *localcluster.Cluster
	writers []*largeWriter
	// firstToken belongs to a lock that is held throughout all rounds.
	firstToken, lastToken int64
}

func killAllCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	k := &killAll{}
	set.IntVar(&k.rounds, "rounds", 200, "how often all nodes are killed; with the wal store, every "+
		"other kill is aimed at the end of a segment")
	return k.run
}

func (k *killAll) run(ctx context.Context, s *setup) (err error) {
	if k.rounds < 1 || s.address != "" || s.against != "coordd" {
		return errors.New("kill-all needs at least one round, and starts coordd itself")
	}
	binary := s.binary
	if binary == "" {
		if binary, err = localcluster.Build(ctx, s.work); err != nil {
			return err
		}
	}
	// Frequent snapshots keep restarts short, and make kills hit snapshots and compactions.
	snapshotEntries := s.snapshotEntries
	if snapshotEntries == wholeLog {
		snapshotEntries = 100
	}
	k.servers, err = localcluster.Found(ctx, s.group, localcluster.Plan{
		Binary: binary, Folder: s.work, Nodes: 3,
		Flags: s.storeFlags("--snapshot-entries", strconv.Itoa(snapshotEntries)),
	})
	if err != nil {
		return err
	}
	for i := range largeWriters {
		k.writers = append(k.writers, &largeWriter{prefix: fmt.Sprintf("writer%d:", i)})
	}
	if k.firstToken, err = k.takeLock(ctx, "held"); err != nil {
		return err
	}
	began, aimed, hits := time.Now(), 0, 0
	for round := 1; round <= k.rounds; round++ {
		aim := round%2 == 1 && s.logStore != "bolt"
		sealed, err := k.round(ctx, round, aim)
		if err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		if aim {
			aimed++
			hits += min(sealed, 1)
		}
		s.printf("round %d: aimed %t, nodes killed in a rotation: %d, acknowledged writes so far: %d\n",
			round, aim, sealed, k.acknowledged())
	}
	s.printf("%d rounds at %v each; %d of %d aimed kills met a rotation; every node started, and "+
		"none of %d acknowledged writes was lost\n", k.rounds,
		(time.Since(began) / time.Duration(k.rounds)).Round(time.Millisecond), hits, aimed,
		k.acknowledged())
	if aimed > 0 && hits == 0 {
		return errors.New("no kill met a rotation, so its recovery was not tested; run more rounds")
	}
	return k.runReadme(ctx, s, binary)
}

func (k *killAll) acknowledged() (writes int) {
	for _, w := range k.writers {
		writes += len(w.acknowledged)
	}
	return writes
}

// round kills, restarts and checks the cluster. It returns how many nodes died in a rotation.
func (k *killAll) round(ctx context.Context, round int, aim bool) (sealed int, err error) {
	leader, _, err := k.servers.Leader(ctx)
	if err != nil {
		return 0, err
	}
	loadCtx, stop := context.WithTimeout(ctx, stepTimeout)
	defer stop()
	var load, kills sync.WaitGroup
	flowing := make(chan struct{})
	wrote := sync.OnceFunc(func() { close(flowing) })
	for _, w := range k.writers {
		load.Go(func() { w.run(loadCtx, leader.RedisAddr, wrote) })
	}
	if aim {
		err = k.awaitRotation(loadCtx)
	} else {
		select {
		case <-flowing:
			err = testkit.Sleep(loadCtx, rand.N(300*time.Millisecond))
		case <-loadCtx.Done():
			err = fmt.Errorf("no write was acknowledged: %w", loadCtx.Err())
		}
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

// largeWriter overwrites three large values. Each write also sets a unique small key, which shows
// that it was applied even after later writes.
type largeWriter struct {
	prefix       string
	sent         int
	acknowledged []int
}

func (w *largeWriter) marker(number int) string { return w.prefix + strconv.Itoa(number) }

func largeValue(number int) string {
	return strings.Repeat(fmt.Sprintf("%08d", number), largeValueBytes/8)
}

func (w *largeWriter) run(ctx context.Context, address string, wrote func()) {
	for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		conn, err := resp.Dial(ctx, address)
		if err != nil {
			continue
		}
		conn.Timeout = stepTimeout
		for err == nil && ctx.Err() == nil {
			w.sent++
			value := largeValue(w.sent)
			_, err = conn.Do("MSET", w.marker(w.sent), "1",
				w.prefix+"a", value, w.prefix+"b", value, w.prefix+"c", value)
			if err == nil {
				w.acknowledged = append(w.acknowledged, w.sent)
				wrote()
			}
		}
		_ = conn.Close()
	}
}

func (w *largeWriter) verify(
	ctx context.Context, query func(context.Context, ...string) (resp.Value, error),
) error {
	for numbers := range slices.Chunk(w.acknowledged, 500) {
		args := []string{"MGET"}
		for _, number := range numbers {
			args = append(args, w.marker(number))
		}
		reply, err := query(ctx, args...)
		if err != nil {
			return err
		}
		for i, key := range args[1:] {
			if i >= len(reply.Elements) || reply.Elements[i].Text != "1" {
				return fmt.Errorf("the acknowledged write of %s is lost", key)
			}
		}
	}
	if len(w.acknowledged) == 0 {
		return nil
	}
	for _, key := range []string{w.prefix + "a", w.prefix + "b", w.prefix + "c"} {
		reply, err := query(ctx, "GET", key)
		if err != nil {
			return err
		}
		// A write whose outcome is unknown may have been applied after a later one.
		number, _ := strconv.Atoi(reply.Text[:min(8, len(reply.Text))])
		older := slices.Index(w.acknowledged[:len(w.acknowledged)-1], number) >= 0
		if older || reply.Text != largeValue(number) {
			return fmt.Errorf("%s is damaged or out of date: it begins like write %d", key, number)
		}
	}
	return nil
}
