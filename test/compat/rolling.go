package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/foreign"
	"github.com/coordd/coordd/test/compat/lines"
	"github.com/coordd/coordd/test/compat/resp"
)

var (
	ioredis = foreign.Client{Name: "ioredis", Language: foreign.Node}
	// recommended are the libraries of "Rolling restarts" in docs/redis.md.
	recommended = []foreign.Client{
		{Name: "goredis", Language: foreign.Go},
		{Name: "redis-py-lock", Language: foreign.Python},
		ioredis,
		{Name: "node-redis", Language: foreign.Node},
		{Name: "jedis", Language: foreign.Java},
		{Name: "lettuce", Language: foreign.Java},
		{Name: "redisson-lock", Language: foreign.Java},
	}
)

// rolling restarts the nodes in turn, as docs/operations/deploy.md describes, while libraries take
// locks.
type rolling struct {
	rounds, loops int
	transfer      bool
	clients       []foreign.Client
	direct        bool // ioredis also connects to each node
}

// rollingClient is a library with one way to connect.
type rollingClient struct {
	name, address string
	library       foreign.Client
	faulty        bool // it loses the reply to each acquire, which the counts must show
	oneNode       bool // it cannot renew while its node restarts, so a lost lock is not counted

	worker *foreign.Worker
	held   string // the key of the lock that it holds throughout
	token  string
}

func rollingCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	r := &rolling{clients: recommended, direct: true}
	set.IntVar(&r.rounds, "rounds", 5, "how often each node is restarted")
	set.IntVar(&r.loops, "loops", 4, "how many callers share each client")
	set.BoolVar(&r.transfer, "transfer", false, "also transfer leadership before each restart")
	selection := set.String("client", "",
		"the clients to run instead of the recommended ones, such as sentinel-goredis")
	control := set.String("control", releases.Last().Name,
		"the release that runs first for comparison and is not judged: "+
			"a name, a commit, the path of its program, or empty for none")
	return func(ctx context.Context, s *setup) error {
		if r.rounds < 1 || r.loops < 1 {
			return errNothingChecked
		}
		if err := r.prepare(ctx, s, *selection); err != nil {
			return err
		}
		current, err := s.ownProgram(ctx)
		if err != nil {
			return err
		}
		if *control != "" {
			if err := r.runControl(ctx, s, *control); err != nil {
				return fmt.Errorf("the control: %w", err)
			}
		}
		s.printf("\nThis build\n")
		counts, err := r.run(ctx, s, current)
		if err == nil && slices.ContainsFunc(counts, restartCounts.harmed) {
			return errFailed
		}
		return err
	}
}

// prepare skips nothing, because the result stands for all chosen libraries.
func (r *rolling) prepare(ctx context.Context, s *setup, selection string) (err error) {
	if missing := cluster.ProxyMissing(); missing != "" {
		return errors.New(missing)
	}
	if selection != "" {
		r.direct = false
		if r.clients, err = foreign.Select(selection); err != nil {
			return err
		}
	}
	_, skipped, err := s.prepare(ctx, r.clients)
	for name, reason := range skipped {
		err = errors.Join(err, fmt.Errorf("%s cannot run: %s", name, reason))
	}
	return err
}

func (r *rolling) runControl(ctx context.Context, s *setup, release string) error {
	s.printf("\nControl: %s\n", release)
	binary, err := releasedProgram(ctx, s, release)
	if err == nil {
		_, err = r.run(ctx, s, binary)
	}
	return err
}

// run prints the counts of all clients, and returns all but those of the faulty one.
func (r *rolling) run(ctx context.Context, s *setup, binary string) ([]restartCounts, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(3+2*r.rounds)*time.Minute)
	defer cancel()
	folder, err := os.MkdirTemp(s.work, "cluster-")
	if err != nil {
		return nil, err
	}
	servers, err := cluster.StartCoordd(ctx, s.group, localcluster.Plan{
		Binary: binary, Folder: folder, Nodes: 3, Flags: s.storeFlags("--shutdown-delay", "5s"),
	})
	if err != nil {
		return nil, err
	}
	defer func() {
		for _, node := range servers.Nodes {
			node.Kill()
		}
	}()
	if err := servers.LoseAnswers(ctx); err != nil {
		return nil, err
	}
	input, endInput, err := os.Pipe() // the workers run until it is closed
	if err != nil {
		return nil, err
	}
	defer func() { _, _ = input.Close(), endInput.Close() }()
	clients := r.connections(servers)
	for _, c := range clients {
		order := foreign.Order{
			Address: c.address, Names: []string{c.name}, Loops: r.loops, JobsUntil: input,
		}
		if c.faulty {
			order.Loops = 1
		}
		if c.worker, err = s.workshop.Start(s.group, c.library, order); err != nil {
			return nil, err
		}
	}
	for _, c := range clients {
		if err := c.awaitLock(ctx, servers); err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
	}
	if err := r.restartAll(ctx, s, servers); err != nil {
		return nil, err
	}
	return countRestarts(ctx, s, servers, clients, endInput)
}

func (r *rolling) connections(servers *cluster.Cluster) []*rollingClient {
	// The faulty client comes first, so that its token is read before its lock expires.
	all := []*rollingClient{
		{name: "must-fail", library: recommended[0], address: servers.BadLine, faulty: true},
	}
	for _, library := range r.clients {
		all = append(all, &rollingClient{
			name: library.Name, library: library, address: addressFor(library, servers),
		})
	}
	if r.direct { // haproxy lingers itself, and would hide a node that does not
		for _, node := range servers.Nodes {
			all = append(all, &rollingClient{
				name: "ioredis-at-" + node.Name, library: ioredis, address: node.RedisAddr,
				oneNode: true,
			})
		}
	}
	return all
}

// awaitLock waits until the worker holds its lock, and reads the token.
func (c *rollingClient) awaitLock(ctx context.Context, servers *cluster.Cluster) error {
	for {
		said, err := c.worker.Lines()
		if err != nil {
			return err
		}
		at := slices.IndexFunc(said, func(l lines.Line) bool { return l.Event == lines.Held })
		if at >= 0 {
			c.held = said[at].Name
			break
		}
		if !c.worker.Process.Running() {
			return errors.Join(errors.New("the worker exited"), c.worker.Process.Wait(ctx))
		}
		if err := testkit.Sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	token, err := askLeader(ctx, servers, "FENCE", c.held)
	if c.token = token.Text; err == nil && c.token == "" {
		return fmt.Errorf("%s has no token", c.held)
	}
	return err
}

func (r *rolling) restartAll(ctx context.Context, s *setup, servers *cluster.Cluster) error {
	leaders := 0
	for range r.rounds {
		for _, node := range servers.Nodes {
			if r.transfer {
				err := foreign.Run(ctx, s.work, servers.Binary, "transfer", "--endpoints", node.RedisAddr)
				if err != nil {
					return err
				}
			}
			leader, _, err := servers.Leader(ctx)
			if err != nil {
				return err
			}
			if leader == node {
				leaders++
			}
			if err := node.Replace(ctx, servers.Binary); err != nil {
				return fmt.Errorf("restart %s: %w", node.Name, err)
			}
			if err := testkit.Sleep(ctx, balancerDelay); err != nil {
				return err
			}
		}
	}
	s.printf("%d restarts, %d of them of the leader\n", r.rounds*len(servers.Nodes), leaders)
	return nil
}

func askLeader(ctx context.Context, servers *cluster.Cluster, args ...string) (resp.Value, error) {
	leader, _, err := servers.Leader(ctx)
	if err != nil {
		return resp.Value{}, err
	}
	conn, err := resp.Dial(ctx, leader.RedisAddr)
	if err != nil {
		return resp.Value{}, err
	}
	defer func() { _ = conn.Close() }()
	return conn.Do(args...)
}
