package workload

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// CommandSetup is what an actor needs to start "coordd pool work".
type CommandSetup struct {
	Coordd    string // the program
	Endpoints []string
	Env       []string // has the login, as NAME=VALUE
}

const commandWorkerPrefix = "pool/command-"

// IsCommandWorker reports whether a worker's ID is that of a command under "coordd pool work".
func IsCommandWorker(id string) bool { return strings.HasPrefix(id, commandWorkerPrefix) }

// commandFaults are the ways in which an actor ends a command worker. The processes are those that
// cmd/coordd/internal/underlock describes.
var commandFaults = []string{
	"leave", "leave", "kill-front", "kill-keeper", "kill-command", "pause-keeper", "pause-command",
	"miscount-command",
}

// runCommands runs one command worker after the other under an ID.
func (a *Actor) runCommands(ctx context.Context, id string) {
	for ctx.Err() == nil {
		limit, cancel := context.WithTimeout(ctx, a.timeout())
		_, err := a.Cluster.Pool(PoolName).Create(limit, a.Pool.settings())
		cancel()
		if err == nil {
			if err := a.runCommand(ctx, id); err != nil {
				panic(fmt.Sprintf("cannot run a command worker: %v", err)) // the run would prove nothing
			}
		}
		a.rest(ctx, 200*time.Millisecond)
	}
}

// runCommand starts a command worker, lets it work, harms it, and waits until all of it is gone.
func (a *Actor) runCommand(ctx context.Context, id string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	order, err := json.Marshal(commandOrder{
		Process: a.unique(), Worker: id, Store: a.Store.Address, Workload: a.workload,
	})
	if err != nil {
		return err
	}
	front := exec.Command(a.Commands.Coordd, "pool", "work", PoolName, "--id", id,
		"--endpoints", strings.Join(a.Commands.Endpoints, ","), "--ttl", a.TTL.String(),
		"--", self, PoolCommandWord, string(order))
	front.Env = append(os.Environ(), a.Commands.Env...)
	endWithParent(front)
	output, err := front.StderrPipe()
	if err != nil {
		return err
	}
	if err := front.Start(); err != nil {
		return err
	}
	started, gone := make(chan commandStart, 1), make(chan struct{})
	go func() {
		defer close(gone)
		a.relay(output, started)
	}()
	select {
	case processes := <-started:
		if runsFor(ctx, a.span(2*membershipSpan), gone) && runsFor(ctx, a.calmLeft(), gone) {
			a.harm(ctx, id, front.Process.Pid, processes, gone)
		}
	case <-ctx.Done():
	case <-gone: // the cluster was unreachable
	}
	select {
	case <-gone:
	case <-ctx.Done():
		_ = front.Process.Kill() // the keeper ends the rest
		<-gone
	}
	_ = front.Wait() // any exit code is expected
	return nil
}

// runsFor waits for span, and reports whether the command and the actor are still running then.
func runsFor(ctx context.Context, span time.Duration, gone <-chan struct{}) bool {
	select {
	case <-time.After(span):
		return true
	case <-ctx.Done():
	case <-gone:
	}
	return false
}

// relay copies the command's events to the history, and coordd's messages to the log.
func (a *Actor) relay(output io.Reader, started chan<- commandStart) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		var start commandStart
		var event history.Event
		switch {
		case json.Unmarshal(lines.Bytes(), &start) == nil && start.Command != 0:
			started <- start
		case json.Unmarshal(lines.Bytes(), &event) == nil:
			if err := a.Writer.Write(event); err != nil {
				panic(fmt.Sprintf("the history cannot be written: %v", err))
			}
		default:
			fmt.Fprintln(os.Stderr, lines.Text())
		}
	}
}

// harm applies one of commandFaults.
func (a *Actor) harm(
	ctx context.Context, id string, front int, of commandStart, gone <-chan struct{},
) {
	fault := commandFaults[a.Random.IntN(len(commandFaults))]
	a.Record.Note(history.Event{Op: OpHarmed, Key: PoolName, Holder: id, Value: fault})
	signal := func(pid int, signal syscall.Signal) {
		select {
		case <-gone: // the number may belong to another process by now
		default:
			_ = syscall.Kill(pid, signal)
		}
	}
	action, victim, _ := strings.Cut(fault, "-")
	pid := map[string]int{"front": front, "keeper": of.Keeper, "command": of.Command}[victim]
	switch action {
	case "kill":
		signal(pid, syscall.SIGKILL)
		return
	case "miscount":
		signal(pid, syscall.SIGUSR1)
		select {
		case <-time.After(a.timeout()):
		case <-ctx.Done():
		case <-gone:
		}
	case "pause":
		signal(pid, syscall.SIGSTOP)
		select {
		case <-time.After(a.TTL + a.span(a.TTL)):
		case <-ctx.Done():
		case <-gone:
		}
		signal(pid, syscall.SIGCONT)
	}
	signal(front, syscall.SIGTERM)
}
