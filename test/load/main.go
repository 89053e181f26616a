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

	"github.com/coordd/coordd/internal/localcluster"
	"github.com/coordd/coordd/test/load/loads"
)

// options are what the command line asks for.
type options struct {
	loads      []loads.Load
	duration   time.Duration
	killLeader bool
	keep       bool
	apart      bool
	binary     string
	nodes      int
	seed       uint64
	names      int
	folder     string

	sharedMachine    bool
	sharedConnection bool
}

// The limits of --names: 50 clients write a thousand with each command.
const (
	fewestNames = 50_000
	mostNames   = 10_000_000
)

// errBroken says that a bar is broken; the table has told which.
var errBroken = errors.New("at least one bar is broken, or could not be judged; see above")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if len(os.Args) > 1 { // how this program starts its helpers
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

// parse reads the command line. With --list it writes the table of loads and selects none.
func parse(arguments []string, out io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("load", flag.ContinueOnError)
	names := flags.String("loads", "", "only these loads, with commas between them")
	list := flags.Bool("list", false, "list the loads and end")
	flags.DurationVar(&o.duration, "duration", 3*time.Second,
		"how long each load goes on, 1s to 1h; one that plays a single event ends with it")
	flags.BoolVar(&o.killLeader, "kill-leader", false,
		"kill the leader in the middle of each load, and start it again")
	flags.IntVar(&o.nodes, "nodes", 3,
		"how many nodes the cluster has, 1 to 5; they share this machine")
	flags.BoolVar(&o.apart, "apart", false,
		"give the clients beside a cluster of their own, to see what sharing the machine costs them")
	flags.BoolVar(&o.keep, "keep", false,
		"keep the data and the logs of the nodes, and every wait of the clients beside")
	flags.Bool("judge-p99", true, "deprecated, has no effect: latency ratios are only printed")
	flags.BoolVar(&o.sharedMachine, "shared-machine", false,
		"other programs use this machine: excuse the times when the control server stalled too")
	flags.BoolVar(&o.sharedConnection, "shared-connection", false,
		"instead of the loads, measure 512 workers on one connection with and without other clients")
	flags.StringVar(&o.binary, "binary", "",
		"the coordd to test; without it, one is built from this checkout")
	flags.IntVar(&o.names, "names", 1_000_000,
		"how many names are there where a load walks them, a multiple of 50000")
	flags.Uint64Var(&o.seed, "seed", 0, "the seed of what is random in a load; 0: a new one")
	if err := flags.Parse(arguments); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("%q is no flag; loads are chosen with --loads", flags.Arg(0))
	}
	if o.duration < time.Second || o.duration > time.Hour {
		return o, fmt.Errorf("--duration %s is not between 1s and 1h", o.duration)
	}
	if o.nodes < 1 || o.nodes > 5 || o.killLeader && o.nodes < 3 {
		return o, fmt.Errorf("--nodes %d is not between 1 and 5, or too few to lose one", o.nodes)
	}
	if o.names < fewestNames || o.names > mostNames || o.names%fewestNames != 0 {
		return o, fmt.Errorf("--names %d is no multiple of %d up to %d", o.names, fewestNames, mostNames)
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

// choose finds loads by their names, all when there are none.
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
			return nil, fmt.Errorf("there is no load %q; --list names them", name)
		}
		chosen = append(chosen, loads.All[i])
	}
	return chosen, nil
}

// run puts each load on a cluster of its own.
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
	if o.sharedConnection {
		return measureSharedConnection(ctx, out, o)
	}
	fmt.Fprintf(out, "seed %d, %s for each load\n\n", o.seed, o.duration)
	t := newTable(out)
	t.head()
	for _, l := range o.loads {
		outcome, err := try(ctx, o, l)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", l.Name, err)
		}
		t.row(l, outcome)
	}
	if !t.end() {
		return errBroken
	}
	return nil
}
