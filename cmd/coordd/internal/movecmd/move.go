package movecmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/assess"
	"github.com/coordd/coordd/cmd/coordd/internal/move/mover"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
)

// Command describes coordd move.
var Command = options.Command{
	Name:    "move",
	Summary: "move locks from Redis to coordd, or back, while they are held",
	Usage: []string{
		"assess REDIS-URL [--watch D] [flags]",
		"create NAME --redis URL [--prefix P]… [--redisson P]… [flags]",
		"add NAME [--prefix P]… [--redisson P]… [flags]",
		"remove NAME [--prefix P]… [--redisson P]… [flags]",
		"status [NAME] [flags]",
		"take NAME --old-password-file FILE|--locked-out [flags]",
		"back NAME [--without-tokens] [flags]",
		"finish NAME [flags]",
		"resolve NAME redis|coordd [flags]",
	},
	Details: `assess lists the prefixes of locks in a Redis and says whether coordd can serve them. It
only reads, and needs no cluster. create records the prefixes to move; Redis keeps serving them.
Start coordd proxy, and give your programs its address and a new Redis password. add records
further prefixes while the proxies run, and remove withdraws them before they are taken.

status shows what would prevent a switch. take copies the keys while they are in use, pauses
requests on them briefly, and makes coordd serve them. back does the reverse. A failed attempt
changes nothing and exits with 75. finish deletes the record once no proxy runs, which ends the way
back. resolve names the serving side after coordd was restored from a backup.

coordd move ACTION --help describes one action. If users are configured, all actions except assess
and status require an operator.`,
	Actions: map[string]options.Action{
		"assess": {
			Summary: "list the prefixes of locks in a Redis, and whether coordd can serve them",
			Details: "The command only reads from Redis, prints no values, and needs no cluster.",
		},
		"create": {
			Summary: "record which prefixes are to move",
			Details: `Redis keeps serving the prefixes. Next, start coordd proxy, and give your programs
its address and a new Redis password.`,
		},
		"add": {
			Summary: "add prefixes to a move while its proxies run",
			Details: "Redis serves them, and status reports on them, until the next take.",
		},
		"remove": {Summary: "withdraw prefixes that were added since the last take"},
		"status": {Summary: "show what would prevent a switch, or list the moves"},
		"take": {
			Summary: "make coordd serve the prefixes",
			Details: moveSwitchDetails,
		},
		"back": {
			Summary: "make Redis serve the prefixes again",
			Details: moveSwitchDetails,
		},
		"finish": {
			Summary: "delete the record of a move",
			Details: "Stop the proxies first. Afterwards, coordd move back is not possible.",
		},
		"resolve": {Summary: "name the side that served last, after coordd was restored"},
	},
	Examples: []options.Example{
		{Line: "coordd move assess rediss://shop.example:6379 --watch 60s", Says: "find the locks"},
		{
			Line: "coordd move create shop --redis rediss://shop.example:6379 --prefix lock:",
			Says: "record what is to move",
		},
		{Line: "coordd move take shop --old-password-file old", Says: "switch to coordd"},
		{Line: "coordd move back shop", Says: "switch back to Redis"},
	},
}

const moveSwitchDetails = `Copies the keys while they are in use, pauses requests on them briefly,
and switches all proxies at once. A failed attempt changes nothing and exits with 75.`

// Actions are the words that the command takes first.
var Actions = []string{
	"assess", "create", "add", "remove", "status", "take", "back", "finish", "resolve",
}

// moveRequest is the command line of "coordd move".
type moveRequest struct {
	*remote.Query
	redis                     redisFlags
	watch, window, maxPause   options.Duration
	maxClockDifference        options.Duration
	sample, rate              options.Number
	prefixes, redisson, allow options.List
	oldUsers                  options.List
	oldPasswordFile           string
	lockedOut, withoutTokens  bool
}

// moveAction describes an action's operands and the flags that only some actions have.
type moveAction struct {
	operands []string
	flags    []string
	do       func(ctx context.Context, words []string) error
}

func (r *moveRequest) declare() {
	r.redis.declare(r.Set,
		"create, status, take, back, resolve: the Redis primary; after create, the recorded address "+
			"is the default")
	r.Lookup("json").Usage = "assess, status: " + r.Lookup("json").Usage
	r.watch = options.Duration{AtLeast: time.Second, AtMost: time.Hour, AllowNothing: true}
	r.sample = options.Number{Value: 100_000, AtLeast: 1, AtMost: 1 << 30}
	r.rate = options.Number{Value: 5000, AtLeast: 100, AtMost: 1_000_000}
	r.prefixes = options.List{Whole: true, Placeholder: "PREFIX"}
	r.redisson = options.List{Whole: true, Placeholder: "PREFIX"}
	r.allow = options.List{Placeholder: "CLIENT"}
	r.oldUsers = options.List{Whole: true, Placeholder: "NAME"}
	r.window = options.Duration{
		Value: move.DefaultWindow, AtLeast: time.Second, AtMost: move.ReportLifetime,
	}
	r.maxPause = options.Duration{
		Value: 1500 * time.Millisecond, AtLeast: 300 * time.Millisecond, AtMost: time.Minute,
	}
	r.maxClockDifference = options.Duration{
		Value: 100 * time.Millisecond, AtLeast: time.Millisecond, AtMost: time.Hour,
	}
	r.Var(&r.maxClockDifference, "max-clock-difference",
		"status, take, back: how far the clocks may differ; it matters only if scripts store TIME")
	r.Var(&r.watch, "watch", "assess: also observe commands with MONITOR for this long")
	r.Var(&r.sample, "sample", "assess: stop the scan after this many keys")
	r.Var(&r.rate, "rate", "assess: keys to scan per second")
	r.Var(&r.prefixes, "prefix",
		"create, add, remove: move the keys and channels with this prefix; repeatable")
	r.Var(&r.redisson, "redisson",
		"create, add, remove: like --prefix, with the names that Redisson derives from its locks; "+
			"repeatable")
	r.Var(&r.allow, "allow", "status, take: a HOST, HOST:PORT, user=NAME or name=NAME that may stay "+
		"connected to Redis because it uses no moved name, or a finding=ID or proxy=ID that status "+
		"names and that you accept; repeatable")
	r.Var(&r.window, "window", "status, take, back: how far back the proxies' findings count")
	r.Var(&r.maxPause, "max-pause", "take, back, resolve: give up if locks would pause for longer")
	r.StringVar(&r.oldPasswordFile, "old-password-file", "",
		"take: file with the password that programs used before, which Redis must refuse")
	r.Var(&r.oldUsers, "old-user", "take: test that password for these Redis users, with commas "+
		"between them; if Redis lacks one, also for every user that can write the moved names; "+
		"repeatable")
	r.BoolVar(&r.lockedOut, "locked-out", false,
		"take: instead of an old password, affirm that programs cannot bypass the proxies")
	r.BoolVar(&r.withoutTokens, "without-tokens", false,
		"back: go on although clients use fencing tokens, which Redis does not have")
	for _, action := range r.actions() {
		r.WithoutVariables(slices.DeleteFunc(slices.Clone(action.flags), func(flag string) bool {
			return flag == "json"
		})...)
	}
}

func (r *moveRequest) actions() map[string]moveAction {
	const clocks = "max-clock-difference"
	name := []string{"NAME"}
	return map[string]moveAction{
		"assess": {[]string{"REDIS-URL"}, []string{"watch", "sample", "rate", "json"}, r.assess},
		"create": {name, []string{"redis", "prefix", "redisson"}, r.create},
		"add":    {name, []string{"prefix", "redisson"}, r.changePrefixes((*mover.Mover).Add)},
		"remove": {name, []string{"prefix", "redisson"}, r.changePrefixes((*mover.Mover).Remove)},
		"status": {name, []string{"redis", "allow", "window", clocks, "json"}, r.status},
		"take": {name, []string{
			"redis", "allow", "window", "max-pause", "old-password-file", "old-user", "locked-out",
			clocks,
		}, r.take},
		"back":    {name, []string{"redis", "window", "max-pause", clocks, "without-tokens"}, r.back},
		"finish":  {name, nil, r.finish},
		"resolve": {[]string{"NAME", "redis|coordd"}, []string{"redis", "max-pause"}, r.resolve},
	}
}

// Run runs coordd move.
func Run(ctx context.Context, env *cli.Env, arguments []string) error {
	r := &moveRequest{Query: remote.NewQuery(env, Command)}
	r.declare()
	words, done, err := r.Operands(arguments, 1, 3, "an action")
	if done || err != nil {
		return err
	}
	name, words, actions := words[0], words[1:], r.actions()
	action, known := actions[name]
	if !known {
		return cli.UnknownWord("action", name, Actions, "coordd move --help")
	}
	if name == "status" && len(words) == 0 {
		action.operands, action.do = nil, r.list
	}
	if len(words) != len(action.operands) || slices.Contains(words, "") {
		return options.Usagef("the form is coordd move %s; see coordd move --help",
			cli.UsageOf(name, action.operands))
	}
	for _, other := range actions {
		for _, flag := range other.flags {
			if r.Given(flag) && !slices.Contains(action.flags, flag) {
				return options.Usagef("--%s does not belong to coordd move %s; see coordd move --help",
					flag, name)
			}
		}
	}
	return action.do(ctx, words)
}

func (r *moveRequest) assess(ctx context.Context, words []string) error {
	server, err := r.redis.server(words[0])
	if err != nil {
		return err
	}
	result, err := assess.Run(ctx, server, assess.Options{
		Sample: r.sample.Value, Rate: r.rate.Value, Watch: r.watch.Value, Progress: r.Env.Stderr,
	})
	if err != nil {
		return err
	}
	return r.Show(result, func() string { return result.Text(r.Env.Color()) })
}

func (r *moveRequest) givenPrefixes() []string {
	prefixes := slices.Clone(r.prefixes.Values)
	for _, prefix := range r.redisson.Values {
		prefixes = append(prefixes, move.RedissonPrefixes(prefix)...)
	}
	return move.Minimal(prefixes)
}

func (r *moveRequest) changePrefixes(
	change func(*mover.Mover, context.Context, []string) error,
) func(context.Context, []string) error {
	return func(ctx context.Context, words []string) error {
		prefixes := r.givenPrefixes()
		if len(prefixes) == 0 {
			return options.Usagef("give --prefix or --redisson; see coordd move --help")
		}
		return r.withMover(ctx, words[0], func(m *mover.Mover) error { return change(m, ctx, prefixes) })
	}
}

func (r *moveRequest) create(ctx context.Context, words []string) error {
	prefixes := r.givenPrefixes()
	if r.redis.url.Value == "" || len(prefixes) == 0 {
		return options.Usagef("coordd move create needs --redis, and --prefix or --redisson; " +
			"coordd move assess suggests them")
	}
	server, err := r.redis.server(r.redis.url.Value)
	if err != nil {
		return err
	}
	conn, _, err := move.DialSource(ctx, server)
	if err != nil {
		return err
	}
	defer conn.Close()
	clients, err := conn.Clients(ctx)
	if err != nil {
		return fmt.Errorf("a switch needs %w", err)
	}
	if err := conn.Track(ctx, prefixes...); err != nil {
		return fmt.Errorf("a switch needs CLIENT TRACKING at Redis: %w", err)
	}
	return r.Ask(ctx, func(cluster *client.Client) error {
		reply, err := cluster.Do(ctx, "MOVE.INFO")
		if err == nil {
			err = move.CheckOnlyMove(words[0], server, move.ParseRecords(reply), clients)
		}
		if err == nil {
			reply, err = cluster.Do(ctx, append([]string{
				"MOVE.CREATE", words[0], server.URL(), strconv.Itoa(server.Database),
			}, prefixes...)...)
		}
		record := move.ParseRecord(reply)
		if err == nil {
			fmt.Fprintf(r.Env.Stdout, "%[1]s is served by %[2]s. Next: coordd proxy %[1]s\n",
				record.Name, record.Side.Title())
		}
		return err
	})
}

func (r *moveRequest) list(ctx context.Context, _ []string) error {
	return r.Ask(ctx, func(cluster *client.Client) error {
		reply, err := cluster.Do(ctx, "MOVE.INFO")
		if err != nil {
			return err
		}
		records := move.ParseRecords(reply)
		rows := table.New(r.Env.Color(), "MOVE", "SERVED BY", "REDIS", "PREFIXES", "PENDING")
		for _, record := range records {
			rows.Row(table.Plain(record.Name), table.Plain(record.Side.Title()),
				table.Plain(record.Redis), table.Number(len(record.Prefixes)),
				table.Number(len(record.Pending)))
		}
		return r.Show(records, rows.String)
	})
}

// withMover reads a move's record and calls do.
func (r *moveRequest) withMover(
	ctx context.Context, name string, do func(*mover.Mover) error,
) error {
	cluster, err := r.Remote.Connect(ctx, remote.Caller())
	if err != nil {
		return err
	}
	defer func() { _ = cluster.Close() }()
	record, err := move.Read(ctx, cluster, name)
	if err != nil {
		return remote.ClusterFailure(err)
	}
	redis, err := r.redis.serverOf(record)
	if err != nil {
		return err
	}
	own, err := r.Remote.DialOptions(0)
	if err != nil {
		return err
	}
	err = do(&mover.Mover{
		Record: record, Cluster: cluster, Redis: redis, Endpoints: r.Remote.Endpoints.Values,
		Coordd: move.Server{TLS: own.TLS, User: own.User, Password: own.Password},
		Window: r.window.Value, Allow: r.allow.Values, MaxPause: r.maxPause.Value,
		MaxClockDifference: r.maxClockDifference.Value, Out: r.Env.Stdout, Progress: r.Env.Stderr,
	})
	refused, _ := errors.AsType[*client.ServerError](err)
	if _, retry := errors.AsType[*mover.RetryError](err); retry &&
		(refused == nil || refused.Code != "NOPERM") {
		return cli.Fail(cli.ExitTemporary, err)
	}
	return remote.ClusterFailure(err)
}

func (r *moveRequest) status(ctx context.Context, words []string) error {
	return r.withMover(ctx, words[0], func(m *mover.Mover) error {
		status, err := m.Status(ctx)
		if err != nil {
			return err
		}
		return r.Show(status, status.String)
	})
}

func (r *moveRequest) take(ctx context.Context, words []string) error {
	old := mover.OldAccess{LockedOut: r.lockedOut, Users: r.oldUsers.Values}
	if r.lockedOut == (r.oldPasswordFile != "") {
		return options.Usagef("a program that connects to Redis later would bypass the proxies; give " +
			"either --old-password-file with the password that Redis now refuses, or --locked-out if a " +
			"firewall or narrowed rights keep programs out")
	}
	if !r.lockedOut {
		var err error
		if old.Passwords, err = readOldPasswords(r.oldPasswordFile); err != nil {
			return options.Configf("--old-password-file: %v", err)
		}
	}
	return r.withMover(ctx, words[0], func(m *mover.Mover) error { return m.Take(ctx, old) })
}

// readOldPasswords returns every password that the file can mean. Redis also refuses a misread one,
// which would pass for proof that the real one is retired.
func readOldPasswords(path string) ([]string, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	raw := strings.TrimRight(string(content), "\r\n")
	text, err := options.DecodeText(content)
	switch {
	case err == nil:
		return slices.Compact([]string{raw, strings.TrimSpace(text)}), nil
	case strings.Contains(raw, "\x00"): // as in UTF-16 without a byte-order mark
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return []string{raw}, nil // a password need not be UTF-8
}

func (r *moveRequest) back(ctx context.Context, words []string) error {
	return r.withMover(ctx, words[0], func(m *mover.Mover) error {
		return m.Back(ctx, r.withoutTokens)
	})
}

func (r *moveRequest) finish(ctx context.Context, words []string) error {
	return r.withMover(ctx, words[0], func(m *mover.Mover) error { return m.Finish(ctx) })
}

func (r *moveRequest) resolve(ctx context.Context, words []string) error {
	side := move.Side(words[1])
	if side != move.Redis && side != move.Coordd {
		return options.Usagef("the side is redis or coordd, not %q", words[1])
	}
	return r.withMover(ctx, words[0], func(m *mover.Mover) error {
		if m.Record.Side != move.Unknown {
			return fmt.Errorf("%s is served by %s; resolve is for a move that has no side since a "+
				"restore", m.Record.Name, m.Record.Side.Title())
		}
		return m.Resolve(ctx, side)
	})
}
