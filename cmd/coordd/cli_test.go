package main

import (
	"context"
	"strings"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp"
	"github.com/coordd/coordd/transport/transporttest"
)

// electing has no leader for the first few commands.
type electing struct {
	transport.Node
	refusals int
}

func (n *electing) Execute(
	ctx context.Context, lane uint64, ops []command.Op,
) ([]command.Reply, error) {
	if n.refusals > 0 {
		n.refusals--
		return nil, transport.Errorf(command.CodeNoLeader, "an election")
	}
	return n.Node.Execute(ctx, lane, ops)
}

// A command on the command line outlives an election. Other errors are shown at once.
func TestACommandWaitsForALeader(t *testing.T) {
	for line, want := range map[string]string{
		"SET job me NX": "OK\n",
		"INCR text":     "(error) ERR value is not an integer or out of range\n",
	} {
		node := &electing{Node: transporttest.NewFrozenNode()}
		_, address := openDoor(t, resp.Config{Node: node})
		ask := func(line string) (text string, code int) {
			var out, complaints strings.Builder
			arguments := append([]string{"cli", "--endpoints", address}, strings.Fields(line)...)
			code = run(t.Context(), arguments,
				strings.NewReader(""), &out, &complaints, func(string) string { return "" })
			return out.String() + complaints.String(), code
		}
		if text, code := ask("SET text x"); code != cli.ExitOK {
			t.Fatal(text)
		}
		node.refusals = 3
		if text, _ := ask(line); text != want || node.refusals != 0 {
			t.Errorf("%s: %q with %d refusals to come, want %q", line, text, node.refusals, want)
		}
	}
}
