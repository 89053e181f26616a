package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/plant"
	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/mutant"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

// workshop builds and caches the programs that runs need.
type workshop struct {
	repository string // empty outside a checkout
	folder     string
	program    string // this executable
	given      string // the coordd binary from --coordd; empty to build one
	built      map[variant]programs
	say        io.Writer
	// combination has the planted bugs that share a build. It may be nil.
	combination *plant.Combination
}

func (w *workshop) shares(bug string) bool { return w.combination != nil && w.combination.Has[bug] }

// openWorkshop locates the checkout. Without one, only runs that need no build are possible.
func openWorkshop(ctx context.Context, binary string) (*workshop, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	shop := &workshop{
		program: program, given: binary, built: map[variant]programs{}, say: os.Stdout,
	}
	shop.repository = checkout.Root(ctx)
	if shop.folder, err = os.MkdirTemp("", "jepsen-lite-build-"); err != nil {
		return nil, err
	}
	return shop, nil
}

// openCheckout is like openWorkshop but fails if there is neither a checkout nor a binary.
func openCheckout(ctx context.Context, binary string) (*workshop, error) {
	shop, err := openWorkshop(ctx, binary)
	if err == nil && shop.repository == "" && binary == "" {
		shop.close()
		return nil, errNoCheckout
	}
	return shop, err
}

func (w *workshop) close() { _ = os.RemoveAll(w.folder) }

// variant is the build configuration of a plan.
type variant struct {
	failpoints bool
	mutant     string
	release    string
	outside    bool // the cluster is external
}

func variantOf(plan run.Plan) variant {
	return variant{plan.Failpoints, plan.Mutant, plan.Release, len(plan.Endpoints) > 0}
}

// programs are the binaries of a run: coordd and the client programs. holders is empty
// unless it differs from clients.
type programs struct{ coordd, clients, holders string }

// build builds the programs for a plan, unless they are cached or were given.
func (w *workshop) build(ctx context.Context, plan run.Plan) error {
	how := variantOf(plan)
	if _, done := w.built[how]; done {
		return nil
	}
	made := programs{coordd: w.given, clients: w.program}
	var arguments []string
	if how.failpoints {
		arguments = append(arguments, "-tags", "failpoints")
	}
	folder := filepath.Join(w.folder, fmt.Sprint(len(w.built)))
	if how.mutant != "" {
		if w.repository == "" {
			return errNoCheckout
		}
		planted, err := mutant.Find(how.mutant)
		if err != nil {
			return err
		}
		overlay, err := planted.Overlay(w.repository, folder)
		if err != nil {
			return err
		}
		if w.shares(how.mutant) {
			overlay = w.combination.Overlay // the go command has cached its packages
		}
		arguments = append(arguments, "-overlay", overlay)
		made.clients = filepath.Join(folder, "jepsen-lite")
		if err := w.goBuild(ctx, "./test/jepsen-lite", made.clients, arguments); err != nil {
			return err
		}
	}
	if how.release != "" {
		made.coordd, made.holders = filepath.Join(folder, "coordd"), filepath.Join(folder, "holders")
		if err := w.buildRelease(ctx, how.release, made, arguments); err != nil {
			return err
		}
	} else if !how.outside && (w.given == "" || len(arguments) > 0) {
		made.coordd = filepath.Join(folder, "coordd")
		if err := w.goBuild(ctx, "./cmd/coordd", made.coordd, arguments); err != nil {
			return err
		}
	}
	w.built[how] = made
	return nil
}

const holdersMain = `package main

import (
	"log"
	"os"

	"github.com/coordd/coordd/test/jepsen-lite/internal/holders"
)

func main() {
	if err := holders.Serve(os.Stdin, os.Stdout); err != nil {
		log.Fatal(err)
	}
}
`

// buildRelease builds a release's coordd, and this checkout's holders with the release's client.
func (w *workshop) buildRelease(
	ctx context.Context, name string, made programs, arguments []string,
) error {
	if w.repository == "" {
		return errNoCheckout
	}
	if name == "last" {
		name = releases.Last().Name
	}
	fmt.Fprintln(w.say, "building release", name)
	sources := made.coordd + "-sources"
	defer os.RemoveAll(sources)
	if err := releases.Extract(ctx, w.repository, name, sources); err != nil {
		return err
	}
	const folder, program = "test/jepsen-lite/internal/holders", "test/jepsen-lite/holders_main.go"
	return cmp.Or(
		os.RemoveAll(filepath.Join(sources, folder)),
		os.CopyFS(filepath.Join(sources, folder), os.DirFS(filepath.Join(w.repository, folder))),
		os.WriteFile(filepath.Join(sources, program), []byte(holdersMain), 0o600),
		localcluster.BuildProgram(ctx, sources, program, made.holders),
		localcluster.BuildProgram(ctx, sources, "./cmd/coordd", made.coordd, arguments...),
	)
}

var errNoCheckout = errors.New("cannot build coordd: this is not a checkout of its repository, " +
	"or Go is missing; give a program with --coordd, or a running cluster with --endpoints")

// buildInterval is the time between progress messages during a build.
const buildInterval = 10 * time.Second

// goBuild builds one program from the checkout and prints its progress.
func (w *workshop) goBuild(ctx context.Context, program, path string, arguments []string) error {
	if w.repository == "" {
		return errNoCheckout
	}
	begin := time.Now()
	fmt.Fprintf(w.say, "building %s\n", program)
	ticking, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for cluster.Pause(ticking, buildInterval) == nil {
			fmt.Fprintf(w.say, "still building %s, for %v\n",
				program, time.Since(begin).Round(time.Second))
		}
	}()
	return localcluster.BuildProgram(ctx, w.repository, program, path, arguments...)
}

func (w *workshop) run(
	ctx context.Context, plan run.Plan, folder string,
) (*run.Verdict, error) {
	if err := w.build(ctx, plan); err != nil {
		return nil, err
	}
	if w.shares(plan.Mutant) { // nodes and clients inherit the environment
		if err := os.Setenv(plant.Variable, plan.Mutant); err != nil {
			return nil, err
		}
	}
	made := w.built[variantOf(plan)]
	place := run.Place{
		Out: folder, Binary: made.coordd, Program: made.clients, Say: w.say,
		Holders: cmp.Or(made.holders, made.clients), Typed: invocation(os.Args[0]),
	}
	if len(plan.Endpoints) == 0 {
		place.Given = w.given
	}
	if made.coordd != "" && made.coordd != w.given && plan.Release == "" {
		place.Commit = checkout.Commit(ctx, w.repository)
	}
	if plan.InNamespaces() {
		return w.runWithin(ctx, plan, place)
	}
	return run.Do(ctx, plan, place)
}

// goRunPath matches the binaries that go run starts, in a temporary folder or the build cache.
var goRunPath = regexp.MustCompile(`[/\\](go-build[0-9]*[/\\].*|[0-9a-f]{64}-d)[/\\][^/\\]+$`)

// invocation returns the command that starts this program again, or "" under go run.
func invocation(program string) string {
	if goRunPath.MatchString(program) {
		return ""
	}
	return program
}
