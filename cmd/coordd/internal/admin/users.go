package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp/wire"
)

// UsersCommand describes coordd users.
var UsersCommand = options.Command{
	Name:    "users",
	Summary: "list, create, change and remove the users of the cluster",
	Usage: []string{
		"[flags]", "set NAME [flags]", "remove NAME… [flags]", "reset NAME… [flags]",
	},
	Details: `Changes go through the Raft log and hold on every node. They need an operator and
a leader. The users files are not written. A user that the log defines or deletes
replaces the user of that name in every users file.

set creates or changes a user, and leaves everything as it is that no flag names. A new
user needs a password, and may use all names and commands unless flags restrict it.
remove deletes users, also those of the users files. reset removes what the log says
about a user, so that the users files apply again.

Connections of a user end when it is removed or disabled, or loses a permission.`,
	Examples: []options.Example{
		{Line: "coordd users", Says: "a table"},
		{
			Line: "coordd users set billing --new-password-file pw --names 'billing:*' --quota locks=500",
			Says: "a user for one application",
		},
		{
			Line: "coordd users set billing --new-password-file next --keep-passwords",
			Says: "add a password, to rotate it",
		},
		{Line: "coordd users remove billing", Says: "remove it on all nodes"},
	},
}

// RunUsers runs coordd users.
func RunUsers(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, UsersCommand)
	var settings userSettings
	settings.declare(q.Set)
	operands, done, err := env.Parse(q.Set, arguments)
	if done || err != nil {
		return err
	}
	action, names := "list", []string(nil)
	if len(operands) > 0 {
		action, names = operands[0], operands[1:]
	}
	if at := slices.IndexFunc(userSettingFlags, q.Given); at >= 0 && action != "set" {
		return options.Usagef("--%s is for coordd users set", userSettingFlags[at])
	}
	switch {
	case action == "list" && len(names) == 0:
		return listUsers(ctx, q)
	case q.AsJSON:
		return options.Usagef("--json is for the list of users")
	case action == "set" && len(names) == 1:
		return setUser(ctx, q, names[0], &settings)
	case action == "remove" && len(names) > 0:
		return dropUsers(ctx, q, "REMOVE", names, "removed", "there is no user %q")
	case action == "reset" && len(names) > 0:
		return dropUsers(ctx, q, "RESET", names, "reset", "the cluster's log has no user %q")
	}
	return options.Usagef("coordd users takes set NAME, remove NAME… or reset NAME…; " +
		"see coordd users --help")
}

// dropUsers runs REMOVE or RESET for each name. It goes on after a name that does not exist.
func dropUsers(
	ctx context.Context, q *remote.Query, action string, names []string, done, absent string,
) error {
	var missing []string
	for _, name := range names {
		reply, err := q.Remote.Do(ctx, "COORDD.USERS", action, name)
		if err != nil {
			return err
		}
		if reply.Integer == 0 {
			missing = append(missing, fmt.Sprintf(absent, name))
		} else if _, err := fmt.Fprintln(q.Env.Stdout, done, table.Printable(name)); err != nil {
			return err
		}
	}
	if missing != nil {
		return cli.Fail(cli.ExitFailure, fmt.Errorf("%s", strings.Join(missing, "; ")))
	}
	return nil
}

// userView is what --json writes of a user.
type userView struct {
	Name       string           `json:"name"`
	State      string           `json:"state"`
	Role       string           `json:"role"`
	Stored     bool             `json:"stored"`
	Configured bool             `json:"configured"`
	Passwords  int64            `json:"passwords"`
	Names      []string         `json:"names"`
	Channels   []string         `json:"channels"`
	Commands   []string         `json:"commands"`
	Quotas     map[string]int64 `json:"quotas"`
}

func userViewOf(row wire.Value) userView {
	field := func(key string) wire.Value {
		value, _ := row.Lookup(key)
		return value
	}
	texts := func(key string) []string {
		all := []string{}
		for _, element := range field(key).Elements {
			all = append(all, string(element.Text))
		}
		return all
	}
	view := userView{
		Name: string(field("name").Text), State: string(field("state").Text),
		Role: string(field("role").Text), Passwords: field("passwords").Integer,
		Stored: field("stored").Integer != 0, Configured: field("configured").Integer != 0,
		Names: texts("names"), Channels: texts("channels"), Commands: texts("commands"),
		Quotas: map[string]int64{},
	}
	for pair := range slices.Chunk(field("quotas").Elements, 2) {
		view.Quotas[string(pair[0].Text)] = pair[len(pair)-1].Integer
	}
	return view
}

func listUsers(ctx context.Context, q *remote.Query) error {
	reply, err := q.Remote.Do(ctx, "COORDD.USERS", "LIST")
	if err != nil {
		return err
	}
	views := []userView{}
	rows := table.New(q.Env.Color(),
		"USER", "STATE", "ROLE", "DEFINED IN", "NAMES", "COMMANDS", "QUOTAS")
	for _, row := range reply.Elements {
		view := userViewOf(row)
		views = append(views, view)
		rows.Row(view.cells()...)
	}
	return q.Show(views, func() string {
		if len(views) == 0 {
			return "there are no users, so every client is an operator\n"
		}
		return rows.String()
	})
}

func (v userView) cells() []table.Cell {
	source, role := "node", v.Role
	if v.Stored && v.Configured {
		source = "log (overrides node)"
	} else if v.Stored {
		source = "log"
	}
	state := table.Good(v.State)
	if v.State != "on" {
		state = table.Bad(v.State)
	}
	if v.State == "deleted" {
		role = "-"
	}
	var quotas []string
	for _, name := range slices.Sorted(maps.Keys(v.Quotas)) {
		quotas = append(quotas, fmt.Sprintf("%s=%d", name, v.Quotas[name]))
	}
	cells := []table.Cell{
		table.Text(v.Name), state, table.Plain(role), table.Plain(source),
	}
	for _, list := range [][]string{v.Names, v.Commands, quotas} {
		if len(list) == 0 {
			list = []string{"-"}
		}
		cells = append(cells, table.Plain(table.Printable(strings.Join(list, ","))))
	}
	return cells
}
