package main

import (
	"context"
	"strings"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// electingNode has no leader for the first few commands.
type electingNode struct {
	transport.Node
	refusals int
}

func (n *electingNode) Stream(
	ctx context.Context, lane uint64, ops []command.Op, deliver func([]command.Reply),
) error {
	if n.refusals > 0 {
		n.refusals--
		return transport.Errorf(command.CodeNoLeader, "an election")
	}
	return n.Node.Stream(ctx, lane, ops, deliver)
}

// A command on the command line is retried during an election. Other errors are shown at once.
func TestCLIWaitsForLeader(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"SET job me NX": "OK\n",
		"INCR text":     "(error) ERR value is not an integer or out of range\n",
	} {
		node := &electingNode{Node: transporttest.NewFrozenNode()}
		_, address := startServer(t, native.Config{Node: node})
		ask := func(line string) (text string, code int) {
			var out, stderr strings.Builder
			arguments := append([]string{"cli", "--endpoints", address}, strings.Fields(line)...)
			code = run(t.Context(), arguments,
				strings.NewReader(""), &out, &stderr, func(string) string { return "" })
			return out.String() + stderr.String(), code
		}
		if text, code := ask("SET text x"); code != cli.ExitOK {
			t.Fatal(text)
		}
		node.refusals = 3
		if text, _ := ask(line); text != want || node.refusals != 0 {
			t.Errorf("%s: %q with %d refusals left, want %q", line, text, node.refusals, want)
		}
	}
}
