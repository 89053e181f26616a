package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/load/loads"
)

// options holds the parsed command line.
type options struct {
	loads      []loads.Load
	duration   time.Duration
	killLeader bool
	keep       bool
	apart      bool
	plain      bool
	binary     string
	nodes      int
	seed       uint64
	names      int
	folder     string

	sharedMachine    bool
	sharedConnection bool
}

// cluster describes the nodes that a load runs on.
func (o options) cluster(folder string) localcluster.Plan {
	return localcluster.Plan{Binary: o.binary, Folder: folder, Nodes: o.nodes, Secure: !o.plain}
}

// The range of --names. The mset load has 50 clients write a thousand keys per command.
const (
	minNames = 50_000
	maxNames = 10_000_000
)

// errFailed reports that a load failed. The table has the details.
var errFailed = errors.New("at least one load failed or could not be judged; see above")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if len(os.Args) > 1 { // child processes are started with a subcommand
		if helper := helpers[os.Args[1]]; helper != nil {
			exit(helper(ctx, os.Args[2:]))
		}
	}
	o, err := parse(os.Args[1:], os.Stdout)
	if errors.Is(err, flag.ErrHelp) {
		os.Exit(0)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(64)
	}
	if len(o.loads) > 0 {
		exit(run(ctx, os.Stdout, o))
	}
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// parse parses the command line. With --list it prints the loads and selects none.
func parse(arguments []string, out io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("load", flag.ContinueOnError)
	names := flags.String("loads", "", "comma-separated list of loads to run")
	list := flags.Bool("list", false, "list the loads and exit")
	flags.DurationVar(&o.duration, "duration", 3*time.Second,
		"duration of each load, 1s to 1h; a load that tests a single event ends with it")
	flags.BoolVar(&o.killLeader, "kill-leader", false,
		"kill the leader halfway through each load, and restart it")
	flags.IntVar(&o.nodes, "nodes", 3,
		"number of nodes, 1 to 5; all run on this machine")
	flags.BoolVar(&o.apart, "apart", false,
		"run the probes on a separate cluster, to measure the cost of sharing the machine")
	flags.BoolVar(&o.plain, "plain", false,
		"start nodes without TLS and users, instead of from the files of coordd init")
	flags.BoolVar(&o.keep, "keep", false,
		"keep the nodes' data and logs, and the probes' samples")
	flags.BoolVar(&o.sharedMachine, "shared-machine", false,
		"other programs use this machine: excuse the times when the control server stalled too")
	flags.BoolVar(&o.sharedConnection, "shared-connection", false,
		"instead of the loads, measure 512 workers on one connection with and without other clients")
	flags.StringVar(&o.binary, "binary", "",
		"the coordd binary to test; by default it is built from this checkout")
	flags.IntVar(&o.names, "names", 1_000_000,
		"number of keys for the loads that scan them, a multiple of 50000")
	flags.Uint64Var(&o.seed, "seed", 0, "random seed; 0 picks one")
	if err := flags.Parse(arguments); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q; select loads with --loads", flags.Arg(0))
	}
	if o.duration < time.Second || o.duration > time.Hour {
		return o, fmt.Errorf("--duration %s is not between 1s and 1h", o.duration)
	}
	if o.nodes < 1 || o.nodes > 5 || o.killLeader && o.nodes < 3 {
		return o, fmt.Errorf("--nodes %d is not between 1 and 5, or too few to lose one", o.nodes)
	}
	if o.names < minNames || o.names > maxNames || o.names%minNames != 0 {
		return o, fmt.Errorf("--names %d is not a multiple of %d up to %d", o.names, minNames, maxNames)
	}
	if o.sharedConnection && (*names != "" || o.killLeader || o.apart) {
		return o, errors.New("--shared-connection excludes --loads, --kill-leader and --apart")
	}
	if o.seed == 0 {
		o.seed = rand.Uint64()>>1 + 1
	}
	if *list {
		for _, l := range loads.All {
			fmt.Fprintf(out, "%-18s %s\n", l.Name, l.About)
		}
		return o, nil
	}
	var err error
	o.loads, err = choose(*names)
	return o, err
}

// choose returns the named loads, or all if names is empty.
func choose(names string) ([]loads.Load, error) {
	if names == "" {
		return loads.All, nil
	}
	var chosen []loads.Load
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(loads.All, func(l loads.Load) bool {
			return l.Name == strings.TrimSpace(name)
		})
		if i < 0 {
			return nil, fmt.Errorf("there is no load %q; see --list", name)
		}
		chosen = append(chosen, loads.All[i])
	}
	return chosen, nil
}

// run runs each load on a new cluster.
func run(ctx context.Context, out io.Writer, o options) (err error) {
	folder, err := os.MkdirTemp("", "coordd-load-")
	if err != nil {
		return err
	}
	if o.keep {
		fmt.Fprintln(out, "data and logs are kept in", folder)
	} else {
		defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	}
	o.folder = folder
	if o.binary == "" {
		if o.binary, err = localcluster.Build(ctx, folder); err != nil {
			return err
		}
	} else if o.binary, err = filepath.Abs(o.binary); err != nil {
		return err
	}
	if !o.plain && !localcluster.HasInit(ctx, o.binary) {
		o.plain = true
		fmt.Fprintln(out, o.binary, "has no command init")
	}
	fmt.Fprintln(out, o.cluster(folder).Kind())
	if o.sharedConnection {
		return measureSharedConnection(ctx, out, o)
	}
	fmt.Fprintf(out, "seed %d, %s for each load\n\n", o.seed, o.duration)
	t := newTable(out)
	t.head()
	for _, l := range o.loads {
		outcome, err := runTrial(ctx, o, l)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", l.Name, err)
		}
		t.row(l, outcome)
	}
	if !t.end() {
		return errFailed
	}
	return nil
}
