package main

import (
	"cmp"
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
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/commandline"
	"github.com/coordd/coordd/test/jepsen-lite/internal/locktest"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

const locksUsage = `Usage: jepsen-lite locks [flags] -- PROGRAM [ARGUMENT...]

Runs PROGRAM as competing workers while faults happen. The program connects to the comma-separated
addresses in LOCK_SERVERS and takes one lock in an endless loop. LOCK_SYSTEM is coordd, redis or
redlock. It prints "begin" or "begin TOKEN" after it has acquired the lock. Before it releases it,
it prints "end" to write, or "abort" to give up. After each line, it reads one line from standard
input. See docs/test-your-locks.md.

`

// locksCommand tests a user's program.
func locksCommand(ctx context.Context, arguments []string) (check.Verdict, error) {
	options, err := parseLocks(arguments)
	if err != nil {
		return "", err
	}
	if slices.Contains(options.Systems, locktest.Coordd) {
		if options.Coordd, err = exec.LookPath(options.Coordd); err != nil {
			return "", fmt.Errorf("%w; install coordd, or name it with --coordd; %w", err, errUsage)
		}
	}
	if options.Out == "" {
		options.Out, err = os.MkdirTemp("", "jepsen-lite-locks-")
	} else {
		err = os.MkdirAll(options.Out, 0o755)
	}
	if err != nil {
		return "", err
	}
	begin := time.Now()
	options.Progress = func(line string) {
		fmt.Fprintf(os.Stderr, "%4.0f s  %s\n", time.Since(begin).Seconds(), line)
	}
	options.Progress(fmt.Sprintf("starting with seed %d; the logs are in %s",
		options.Seed, options.Out))
	result, err := locktest.Run(ctx, options)
	if err = errors.Join(err, result.WriteText(os.Stdout)); err == nil {
		fmt.Println("report:", filepath.Join(options.Out, locktest.ReportFile))
	}
	return result.Verdict, err
}

func parseLocks(arguments []string) (locktest.Options, error) {
	o := locktest.Options{Systems: locktest.Systems, Faults: locktest.Faults()}
	set := flag.NewFlagSet("locks", flag.ContinueOnError)
	set.Usage = func() {
		fmt.Fprint(set.Output(), locksUsage)
		set.PrintDefaults()
	}
	set.Var(commandline.Words{List: &o.Systems}, "systems", "comma-separated `list` of systems")
	set.Var(commandline.Words{List: &o.Faults}, "faults", "comma-separated `list` of faults")
	set.IntVar(&o.Workers, "workers", 3, "processes of the program for each system")
	set.IntVar(&o.Rounds, "rounds", 3, "how often each fault happens")
	set.Uint64Var(&o.Seed, "seed", 0, "seed for the order and timing of the faults (default random)")
	set.DurationVar(&o.TTL, "ttl", 0, "TTL of the program's lock, if it cannot be measured")
	set.DurationVar(&o.Timeout, "timeout", 30*time.Second,
		"how long the program may make no progress, in addition to twice the TTL")
	set.StringVar(&o.Coordd, "coordd", "coordd", "the coordd `program`")
	set.StringVar(&o.Out, "out", "", "`directory` for the report and the logs (default temporary)")
	o.Redis.AddFlags(set)
	if err := set.Parse(arguments); errors.Is(err, flag.ErrHelp) {
		return o, err
	} else if err != nil {
		return o, fmt.Errorf("%w; %w", err, errUsage)
	}
	o.Program, o.Seed = set.Args(), cmp.Or(o.Seed, 1+rand.Uint64N(1_000_000))
	if err := o.Validate(); err != nil {
		return o, fmt.Errorf("%w; %w", err, errUsage)
	}
	words := []string{"locks", "--seed", strconv.FormatUint(o.Seed, 10)}
	set.Visit(func(f *flag.Flag) {
		if f.Name != "seed" && f.Name != "out" {
			words = append(words, "--"+f.Name+"="+f.Value.String())
		}
	})
	o.Command = run.Place{Typed: invocation(os.Args[0])}.CommandLine(
		slices.Concat(words, []string{"--"}, o.Program))
	return o, nil
}
