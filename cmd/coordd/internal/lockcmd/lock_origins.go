package lockcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
)

// lockDetailsView is the JSON of coordd lock-info.
type lockDetailsView struct {
	lockView
	HeldMs       int64           `json:"held_ms,omitempty"`
	Type         string          `json:"type,omitempty"`
	Value        string          `json:"value,omitempty"`
	Origin       *originView     `json:"origin,omitempty"`
	MembersTotal int             `json:"members_total,omitempty"`
	Members      []keyMemberView `json:"members,omitempty"`
	MissingNodes []string        `json:"missing_nodes,omitempty"`
	Fingerprint  string          `json:"fingerprint,omitempty"`
	OtherNames   []string        `json:"other_names,omitempty"`
}

type keyMemberView struct {
	Member string      `json:"member"`
	Value  string      `json:"value"`
	Origin *originView `json:"origin,omitempty"`
}

type originView struct {
	Name    string `json:"name,omitempty"`
	Library string `json:"library,omitempty"`
	User    string `json:"user"`
	Address string `json:"address"`
	NodeID  string `json:"node_id"`
	Renewed bool   `json:"renewed,omitempty"`
}

// inspectLock falls back to LOCK.INFO for users whose list of commands lacks LOCK.INSPECT.
func inspectLock(
	ctx context.Context, cluster *client.Client, name string,
) (client.LockDetails, error) {
	details, err := cluster.Inspect(ctx, name)
	if refused, ok := errors.AsType[*client.ServerError](err); ok && refused.Code == "NOPERM" {
		details.LockInfo, err = cluster.Info(ctx, name)
	}
	return details, err
}

func viewOfDetails(details client.LockDetails) lockDetailsView {
	view := lockDetailsView{
		lockView: viewOfLock(details.LockInfo), HeldMs: details.Held.Milliseconds(),
		Type: details.Type, Value: details.Value, Origin: viewOfOrigin(details.Origin),
		MembersTotal: details.MembersAll, MissingNodes: details.MissingNodes,
		Fingerprint: details.Fingerprint, OtherNames: details.OtherNames,
	}
	for i := range view.Holders {
		view.Holders[i].Origin = viewOfOrigin(details.Origins[view.Holders[i].Hold])
	}
	for i := range view.Waiters {
		view.Waiters[i].Origin = viewOfOrigin(details.Origins[view.Waiters[i].Hold])
	}
	for _, m := range details.Members {
		view.Members = append(view.Members, keyMemberView{m.Member, m.Value, viewOfOrigin(m.Origin)})
	}
	return view
}

func viewOfOrigin(origin client.Origin) *originView {
	if origin == (client.Origin{}) {
		return nil
	}
	view := originView(origin)
	return &view
}

// originCells are the cells of the columns USER and ADDRESS.
func originCells(origin client.Origin) (user, address table.Cell) {
	return table.Text(origin.User), table.Text(origin.Address)
}

// keyText describes the holder of a Redis key, and notes nodes that did not report.
func keyText(env *cli.Env, details client.LockDetails) (text string) {
	row := func(rows *table.Table, origin client.Origin, cells ...table.Cell) {
		user, address := originCells(origin)
		rows.Row(append(cells, table.Text(origin.Name), user, address,
			table.Text(origin.Library))...)
	}
	if details.Type != "" {
		key := table.New(env.Color(), "TYPE", "VALUE", "HELD", "CLIENT", "USER", "ADDRESS", "LIBRARY")
		row(key, details.Origin, table.Plain(details.Type), table.Text(details.Value),
			table.SpanCell(details.Held))
		text += "\n" + key.String()
		if details.Origin.Renewed {
			text += "This client renewed the key. The client that created it is unknown.\n"
		}
	}
	if len(details.Members) > 0 {
		member, value := "MEMBER", "SCORE"
		if details.Type == "hash" {
			member, value = "FIELD", "VALUE"
		}
		members := table.New(env.Color(), member, value, "CLIENT", "USER", "ADDRESS", "LIBRARY")
		for _, m := range details.Members {
			row(members, m.Origin, table.Text(m.Member), table.Text(m.Value))
		}
		text += "\n" + members.String() + more(len(details.Members), details.MembersAll, "members")
	}
	if len(details.MissingNodes) > 0 {
		text += fmt.Sprintf("\nClients may be missing, because these nodes did not report: %s\n",
			table.Printable(strings.Join(details.MissingNodes, ", ")))
	}
	return text
}
