package locktest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit/redisset"
	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/report"
)

// The files that a run writes into Options.Out. Each system has a directory with EventsFile and the
// logs of its processes.
const (
	ReportFile = "report.html"
	ResultFile = "result.json"
	EventsFile = "events.log"
)

// Options describes a run.
type Options struct {
	// Program is the user's command line.
	Program []string
	// Coordd is the path of coordd.
	Coordd string
	// Out is the directory for the report and the logs.
	Out             string
	Systems, Faults []string
	// Workers is the number of processes for each system. Rounds is how often each fault happens.
	Workers, Rounds int
	// Seed determines the order of the faults and the time between them.
	Seed uint64
	// TTL is the time to live of the program's lock. If it is 0, the servers are asked for it.
	TTL time.Duration
	// Timeout is how long the program may make no progress, in addition to twice the TTL.
	Timeout time.Duration
	// Redis is the set-up of the systems Redis and Redlock.
	Redis redisset.Setup
	// Command is the command line that repeats the run.
	Command string
	// Progress receives a line for each step. It is called concurrently.
	Progress func(line string)
}

// Validate checks the options that a user sets, and that the programs are installed.
func (o Options) Validate() error {
	switch {
	case len(o.Program) == 0:
		return errors.New("name your program after the flags, as in: locks -- python3 worker.py")
	case o.Workers < 2 || o.Workers > 64:
		return errors.New("--workers must be between 2 and 64")
	case o.Redis.Detection < 0:
		return errors.New("--redis-detection must not be negative")
	case o.Rounds < 1:
		return errors.New("--rounds must be at least 1")
	case o.TTL < 0 || o.Timeout < time.Second:
		return errors.New("--ttl must not be negative, and --timeout must be at least 1s")
	}
	err := errors.Join(
		validateList("--systems", o.Systems, Systems), validateList("--faults", o.Faults, Faults()))
	if err != nil {
		return err
	}
	if _, err := exec.LookPath(o.Program[0]); err != nil {
		return err
	}
	if slices.Contains(o.Systems, Redis) || slices.Contains(o.Systems, Redlock) {
		if _, err := exec.LookPath("redis-server"); err != nil {
			return fmt.Errorf("%w; install it, or use --systems coordd", err)
		}
	}
	return nil
}

func validateList(flag string, chosen, known []string) error {
	valid := len(chosen) > 0
	for i, name := range chosen {
		valid = valid && slices.Contains(known, name) && !slices.Contains(chosen[:i], name)
	}
	if !valid {
		return fmt.Errorf("%s is %q; list one or more of %s, each once",
			flag, strings.Join(chosen, ","), strings.Join(known, ", "))
	}
	return nil
}

// Run tests the program against all chosen systems at the same time, and writes the report. It
// returns a report even if it cannot write it.
func Run(ctx context.Context, options Options) (*report.Locks, error) {
	result := &report.Locks{
		Command: options.Command, Seed: options.Seed, Workers: options.Workers,
		Systems: make([]report.LockSystem, len(options.Systems)),
	}
	begin, errs := time.Now(), make([]error, len(options.Systems))
	var trials sync.WaitGroup
	for i, name := range options.Systems {
		trials.Go(func() {
			record := runTrial(ctx, options, name)
			errs[i] = writeFile(filepath.Join(options.Out, name, EventsFile), record.writeEvents)
			result.Systems[i] = judge(record)
			result.Systems[i].Setup = options.setup(name)
			if !slices.ContainsFunc(result.Systems[i].Cases, func(c report.LockCase) bool {
				return c.Cause == unexplained.name || c.Cause == lostByServers.name
			}) {
				_ = os.RemoveAll(record.dataDir)
			}
		})
	}
	trials.Wait()
	var verdicts []check.Verdict
	for _, system := range result.Systems {
		verdicts = append(verdicts, system.Verdict)
	}
	result.Verdict, result.Took = check.Worst(verdicts...), time.Since(begin).Round(time.Second)
	return result, errors.Join(append(errs,
		writeFile(filepath.Join(options.Out, ReportFile), result.WriteHTML),
		writeFile(filepath.Join(options.Out, ResultFile), func(w io.Writer) error {
			return json.NewEncoder(w).Encode(result)
		}))...)
}

func writeFile(path string, write func(io.Writer) error) error {
	var content bytes.Buffer
	if err := write(&content); err != nil {
		return err
	}
	return os.WriteFile(path, content.Bytes(), 0o644)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
