package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/clients"
	"github.com/coordd/coordd/test/jepsen-lite/commandline"
	"github.com/coordd/coordd/test/jepsen-lite/dependencies"
	"github.com/coordd/coordd/test/jepsen-lite/fleet"
	"github.com/coordd/coordd/test/jepsen-lite/internal/holders"
	"github.com/coordd/coordd/test/jepsen-lite/internal/poolservice"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// command is one subcommand.
type command struct {
	name, usage, about string
	run                func(ctx context.Context, arguments []string) (check.Verdict, error)
}

func commands() []command {
	return []command{
		{
			"locks", "[flags] -- PROGRAM…",
			"test your own lock code against coordd, Redis and Redlock", locksCommand,
		},
		{"run", "[flags]", "run workloads while nemeses work, and judge", runCommand},
		{"list", "", "list workloads, nemeses, checkers and suites", listCommand},
		{
			"suite", "NAME [flags]",
			"many runs, with a ledger that --resume continues", suiteCommand,
		},
		{"pools", "[flags]", "judge who owns and who serves the keys of pools", poolsCommand},
		{"compare", "[flags]", "the same faults for coordd, etcd, Redis and Redlock", compareCommand},
		{"move", "[flags]", "switch locks between Redis and coordd under faults", moveCommand},
		{"retries", "[flags]", "retry at another node, and hold until the fault heals", retriesCommand},
		{
			dependencies.Word, "[flags]", "hang and fail each file, stream and name lookup in turn",
			dependencies.Command,
		},
		{"mutants", "[flags]", "plant bugs, and demand that they are found", mutantsCommand},
		{"replay", "DIR", "judge the history of a run again", replayCommand},
	}
}

const (
	exitValid   = commandline.ExitValid
	exitInvalid = commandline.ExitInvalid
	exitUnknown = commandline.ExitUnknown
	exitUsage   = commandline.ExitUsage
)

var errUsage = commandline.ErrUsage

func main() {
	// After the first signal the default comes back, so that a second one ends the process at once; the kernel then ends its children (Linux).
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	// A closing terminal may send SIGHUP twice, so it stays handled. Under nohup it stays ignored.
	if !signal.Ignored(syscall.SIGHUP) {
		ctx, _ = signal.NotifyContext(ctx, syscall.SIGHUP)
	}
	os.Exit(dispatch(ctx, os.Args[1:]))
}

func dispatch(ctx context.Context, arguments []string) int {
	children := map[string]func(io.Reader, io.Writer) error{
		"client": clients.Serve, fleet.Word: fleet.Serve, holders.Word: holders.Serve,
	}
	if len(arguments) == 1 && children[arguments[0]] != nil {
		if err := children[arguments[0]](os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return exitInvalid
		}
		return exitValid
	}
	if len(arguments) == 2 && arguments[0] == workload.PoolCommandWord {
		if err := workload.ServePoolCommand(arguments[1], os.Stdin, os.Stdout, os.Stderr); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return exitInvalid
		}
		return exitValid
	}
	if len(arguments) == 2 && arguments[0] == poolservice.Word {
		if err := poolservice.Serve(ctx, arguments[1]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return exitInvalid
		}
		return exitValid
	}
	if len(arguments) == 1 && arguments[0] == withinWord {
		if err := within(ctx, os.Stdin); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return exitUnknown
		}
		return exitValid
	}
	for _, one := range commands() {
		if len(arguments) > 0 && arguments[0] == one.name {
			return commandline.Finish(one.run(ctx, arguments[1:]))
		}
	}
	usage()
	if len(arguments) > 0 && (arguments[0] == "help" || arguments[0] == "--help" || arguments[0] == "-h") {
		return exitValid
	}
	return exitUsage
}

func usage() {
	fmt.Println("usage: jepsen-lite COMMAND")
	for _, one := range commands() {
		fmt.Printf("  %-36s %s\n", one.name+" "+one.usage, one.about)
	}
	fmt.Println("exit codes: 0 valid, 1 invalid, 2 unknown, 64 the command line is wrong. " +
		"Unknown is never a pass.")
	if invocation(os.Args[0]) == "" {
		fmt.Println("go run turns every code but 0 into 1; use go install ./test/jepsen-lite")
	}
}
