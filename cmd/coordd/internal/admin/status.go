package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/pathcheck"
	"github.com/coordd/coordd/transport"
)

// StatusCommand describes coordd status.
var StatusCommand = options.Command{
	Name:    "status",
	Summary: "show the status of every node",
	Usage:   []string{"[flags]"},
	Details: `Queries every endpoint, and also lists those that do not respond.
Without --check, it fails only when none does.

One endpoint is enough to see every member: it asks the others. Members that are down or not ready
are named below the table of endpoints. The table of all members goes to the standard error.

With --check the exit code is 0 if all members and endpoints are ready, 1 if the cluster serves but
something is wrong, and 69 if it does not serve. A node may be restarted when it passes. It also
fails if a node is shutting down, if its files would not start it again, if nodes would refuse each
other's certificates, or if a node's gossip or HTTP port is out of order. It judges the whole
cluster, so it must not be the health check of a container; use coordd health for that.

--dir also fails unless every node runs the users, keys, certificates and settings in a directory
of coordd init. It needs an operator. It warns until coordd init --formed has removed
bootstrap-expect. Nodes with the setting voters get that warning without --dir too, and others
if their values differ, or if more nodes than voters are ready and their zones are unknown.`,
	Examples: []options.Example{
		{Line: "coordd status", Says: "a table"},
		{Line: "coordd status --check", Says: "may a node be restarted now?"},
		{Line: "coordd status --dir cluster --wait 1m", Says: "after installing a change"},
		{Line: "coordd status --json", Says: "all fields, for programs"},
	},
}

// nodeAnswer is what one endpoint said.
type nodeAnswer struct {
	Endpoint string            `json:"endpoint"`
	Error    string            `json:"error,omitempty"`
	Status   *transport.Status `json:"status,omitempty"`
	// Health is set for the one endpoint through which all members were asked.
	Health []memberHealth `json:"health,omitempty"`
	// Moves is set for the one endpoint that was asked for them.
	Moves []move.Record `json:"moves,omitempty"`

	err error
}

// RunStatus runs coordd status.
func RunStatus(ctx context.Context, env *cli.Env, arguments []string) error {
	set := options.New(StatusCommand)
	r := &statusRequest{wait: options.Duration{AtMost: day}}
	r.where.Declare(set)
	asJSON := set.Bool("json", false, "write one JSON array, an object for each endpoint")
	set.Variable("json", "")
	set.BoolVar(&r.check, "check", false, "fail unless all members and endpoints are ready")
	dir := set.String("dir", "", "directory of coordd init to compare with; implies --check")
	set.Var(&r.wait, "wait", "how long to repeat a check that fails; implies --check")
	set.Path("dir", pathcheck.Input)
	set.WithoutVariables("check", "dir", "wait")
	done, err := env.ParseFlags(set, arguments)
	if done || err != nil {
		return err
	}
	r.check = r.check || set.Given("dir") || set.Given("wait")
	if set.Given("dir") {
		if r.expected, err = readExpectation(*dir); err != nil {
			return err
		}
	}
	o, err := r.observe(ctx)
	if err != nil {
		return err
	}
	addMoves(ctx, &r.where, o.answers)
	if *asJSON {
		err = cli.WriteJSON(env, o.answers)
	} else {
		err = printStatus(env, o.answers, o.members)
	}
	for _, m := range o.members {
		for _, warning := range m.Warnings {
			o.warnings = append(o.warnings, m.about(warning))
		}
	}
	o.warnings = append(o.warnings, r.votersWarnings(o.members)...)
	for _, warning := range o.warnings {
		fmt.Fprintln(env.Stderr, "warning:", warning)
	}
	if o.verdict == nil && r.expected != nil {
		fmt.Fprintln(env.Stderr, "every node runs what is in", *dir)
	}
	return cmp.Or(err, o.verdict)
}

// printStatus writes the table of members to stderr, because scripts take each row of stdout for an
// endpoint that they named.
func printStatus(env *cli.Env, answers []nodeAnswer, members []memberHealth) error {
	text := statusTable(env, answers,
		append(clusterProblems(answers, members), memberProblems(members)...))
	if _, err := fmt.Fprint(env.Stdout, text); err != nil || len(members) == 0 {
		return err
	}
	text = "\n" + healthTable(env, members)
	for _, warning := range zoneWarnings(members) {
		text += warning + "\n"
	}
	_, err := fmt.Fprint(env.Stderr, text)
	return err
}

// askAll asks every endpoint at once and answers in their order.
func askAll(ctx context.Context, where *remote.Flags) ([]nodeAnswer, error) {
	dialOptions, err := where.DialOptions(0)
	if err != nil {
		return nil, err
	}
	answers := make([]nodeAnswer, len(where.Endpoints.Values))
	var group sync.WaitGroup
	for i, address := range where.Endpoints.Values {
		group.Go(func() {
			answers[i] = nodeAnswer{Endpoint: address}
			answers[i].Status, answers[i].err = askStatus(ctx, address, dialOptions)
			if answers[i].err != nil {
				answers[i].Error = answers[i].err.Error()
			}
		})
	}
	group.Wait()
	return answers, nil
}

func askStatus(
	ctx context.Context, address string, dialOptions endpoint.Options,
) (*transport.Status, error) {
	conn, err := endpoint.Dial(ctx, address, dialOptions) // a lookup may exceed AnswerTimeout
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	ctx, cancel := context.WithTimeout(ctx, remote.AnswerTimeout)
	defer cancel()
	return statusOver(ctx, conn)
}

// statusOver asks the node behind a connection for its status.
func statusOver(ctx context.Context, conn *endpoint.Conn) (*transport.Status, error) {
	reply, err := conn.Do(ctx, "COORDD.STATUS")
	if err != nil {
		return nil, err
	}
	if refusal := reply.Err(); refusal != nil {
		return nil, fmt.Errorf("%s: %w", conn.Endpoint(), refusal)
	}
	var status transport.Status
	if err := json.Unmarshal(reply.Text, &status); err != nil {
		return nil, fmt.Errorf("%s does not answer like a coordd node: %w", conn.Endpoint(), err)
	}
	return &status, nil
}

// unreachableUnlessOne fails when no endpoint told its status. The table has told the reasons
// already.
func unreachableUnlessOne(answers []nodeAnswer) error {
	for _, answer := range answers {
		if answer.err == nil {
			return nil
		}
	}
	for _, answer := range answers {
		if _, refused := errors.AsType[*endpoint.RefusedError](answer.err); refused {
			return cli.Fail(cli.ExitUnreachable, errors.New("no endpoint accepted the credentials"))
		}
	}
	return cli.Fail(cli.ExitUnreachable, errors.New("no endpoint reported its status; check the "+
		"reason given for each, and the addresses in --endpoints or COORDD_ENDPOINTS"))
}

func statusTable(env *cli.Env, answers []nodeAnswer, problems []string) string {
	t := table.New(env.Color(), "ENDPOINT", "NODE", "ROLE", "READY", "TERM", "COMMIT", "APPLIED",
		"NAMES", "LOCKS", "SESSIONS", "WAITERS", "MARKS", "UPTIME", "VERSION")
	var notes []string
	for _, answer := range answers {
		s := answer.Status
		if s == nil {
			t.Row(table.Plain(answer.Endpoint), table.Plain("-"), table.Bad("unreachable"))
			notes = append(notes, answer.Error)
			continue
		}
		t.Row(table.Plain(answer.Endpoint), table.Plain(short(s.NodeID)), roleCell(s.Role),
			readyCell(s.Ready), table.Number(s.Term), table.Number(s.CommitIndex),
			table.Number(s.AppliedIndex),
			table.Number(s.Names), table.Number(s.Locks), table.Number(s.Sessions), table.Number(s.Waiters),
			table.Number(s.JobMarks),
			table.Plain(table.Age(time.Since(s.StartedAt))), table.Plain(table.Printable(s.Version)))
		if !s.Ready && s.ReadyReason != "" {
			notes = append(notes, fmt.Sprintf("%s is not ready: %s", answer.Endpoint, s.ReadyReason))
		}
		for _, notice := range s.Notices {
			notes = append(notes, answer.Endpoint+": "+notice)
		}
	}
	text := t.String()
	for _, note := range append(notes, problems...) {
		text += note + "\n"
	}
	return clusterLine(answers) + text + versionLine(answers) + moveLines(answers)
}

// versionLine tells the machine version, and why it does not rise. It prefers the leader's view.
func versionLine(answers []nodeAnswer) string {
	var best *transport.Status
	for _, answer := range answers {
		s := answer.Status
		if s == nil || s.MachineVersion == 0 || len(s.Members) == 0 {
			continue // a build without versions, or a node outside the cluster
		}
		if best == nil || s.MachineVersion > best.MachineVersion ||
			s.MachineVersion == best.MachineVersion && s.VersionHeldBack != "" &&
				(best.VersionHeldBack == "" || s.Role == transport.RoleLeader) {
			best = s
		}
	}
	switch {
	case best == nil:
		return ""
	case best.VersionHeldBack == "":
		return fmt.Sprintf("machine version %d\n", best.MachineVersion)
	}
	return fmt.Sprintf("machine version %[1]d; it does not rise because %[2]s; until it rises, the "+
		"cluster has only the features of version %[1]d\n",
		best.MachineVersion, best.VersionHeldBack)
}

// clusterLine names the clusters that answered; more than one means that the endpoints do not
// belong together.
func clusterLine(answers []nodeAnswer) string {
	seen := map[string]bool{}
	line := ""
	for _, answer := range answers {
		if s := answer.Status; s != nil && s.ClusterID != "" && !seen[s.ClusterID] {
			seen[s.ClusterID] = true
			line += fmt.Sprintf("cluster %s (%s)\n", s.ClusterName, s.ClusterID)
		}
	}
	if len(seen) > 1 {
		line += "these endpoints belong to different clusters\n"
	}
	return line
}

func roleCell(role transport.Role) table.Cell {
	switch role {
	case transport.RoleLeader:
		return table.Good(string(role))
	case transport.RoleFollower:
		return table.Plain(string(role))
	}
	return table.Bad(string(role))
}

func readyCell(ready bool) table.Cell {
	if ready {
		return table.Plain("yes")
	}
	return table.Bad("no")
}

// short is the part of an id that tells nodes of one cluster apart; --json shows all of it.
func short(id string) string {
	const enough = 8
	if len(id) == 36 && id[enough] == '-' {
		return id[:enough]
	}
	return id
}
