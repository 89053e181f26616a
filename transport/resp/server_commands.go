package resp

import (
	"path"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/stats"
	"github.com/coordd/coordd/transport/resp/wire"
)

func serverRows() []*row {
	const config, slow = "admin noscript loading stale", "@admin @slow @dangerous"
	refuseConfig := func(name, sentence string) *row {
		return &row{name: name, arity: -2, flags: config, categories: slow, group: "server", summary: sentence,
			handle: func(c *connection, _ [][]byte) { c.reply(errorf("%s", sentence)) }}
	}
	all := &row{name: "command", arity: -1, flags: "loading stale", categories: "@slow @connection", group: "server",
		summary: "Describes all commands.", handle: (*connection).describeAll}
	for _, child := range container("command", "server", "@slow @connection", "",
		&row{name: "count", arity: 2, flags: "loading stale", categories: "@slow @connection", group: "server", summary: "Counts the commands.",
			handle: func(c *connection, _ [][]byte) { c.reply(command.Integer(int64(len(commandsSorted)))) }},
		&row{name: "docs", arity: -2, flags: "loading stale", categories: "@slow @connection",
			group: "server", usage: "[name ...]", summary: "Returns the documentation of commands.",
			handle: (*connection).commandDocs},
		&row{name: "getkeys", arity: -4, flags: "loading stale", categories: "@slow @connection",
			group: "server", usage: "command [argument ...]", summary: "Returns the keys of a command.",
			handle: (*connection).commandGetKeys},
		&row{
			name: "getkeysandflags", arity: -4, flags: "loading stale",
			categories: "@slow @connection", group: "server", usage: "command [argument ...]",
			summary: "Returns the keys of a command with their access flags.",
			handle:  (*connection).commandGetKeysAndFlags,
		},
		&row{name: "info", arity: -2, flags: "loading stale", categories: "@slow @connection", group: "server", usage: "[name ...]", summary: "Describes commands.", handle: (*connection).commandInfo},
		&row{name: "list", arity: 2, flags: "loading stale", categories: "@slow @connection",
			group: "server", summary: "Lists the names of all commands.",
			handle: (*connection).commandList},
	).children {
		all.children = append(all.children, child)
	}
	return []*row{
		all,
		{name: "help", arity: -1, flags: "loading stale fast", categories: "@fast @connection", group: "server", usage: "[command]", handle: (*connection).help,
			summary: "Lists the commands, or explains one."},
		container("config", "server", slow, "Shows settings.",
			&row{name: "get", arity: -3, flags: config, categories: slow, group: "server",
				usage:   "pattern [pattern ...]",
				summary: "Returns the settings whose names match a pattern.",
				handle:  (*connection).configGet},
			&row{
				name: "set", arity: -4, flags: config, categories: slow, group: "server",
				usage: "notify-keyspace-events classes", forOperators: true,
				summary: "Selects the keyspace events that the whole cluster publishes; for operators.",
				handle:  (*connection).configSet,
			},
			&row{
				name: "resetstat", arity: 2, flags: config, categories: slow, group: "server",
				forOperators: true, handle: (*connection).resetStatistics,
				summary: "Resets the counters of INFO, but not the Prometheus metrics; for operators.",
			},
			refuseConfig("rewrite", "CONFIG REWRITE is refused: coordd does not change its config file"),
		),
		{name: "wait", arity: 3, flags: "noscript", categories: "@slow @connection", group: "generic", usage: "numreplicas timeout", handle: (*connection).wait,
			summary: "Returns the number of other voters that have all acknowledged writes. It never " +
				"blocks."},
		{name: "waitaof", arity: 4, flags: "noscript", categories: "@slow @connection", group: "generic", usage: "numlocal numreplicas timeout", handle: (*connection).waitAOF,
			summary: "Returns the number of disks that have all acknowledged writes. It never blocks."},
	}
}

// otherVoters is how many voters, the answering leader aside, hold an entry that was answered at least: the rest of a majority.
func (c *connection) otherVoters() int64 { return int64(c.server.node.Status().Voters() / 2) }

func (c *connection) wait(argv [][]byte) {
	if _, ok := wire.ParseInteger(argv[1]); !ok {
		c.reply(errorf("value is not an integer or out of range"))
		return
	}
	if c.validTimeout(argv[2]) {
		c.reply(command.Integer(c.otherVoters()))
	}
}

func (c *connection) waitAOF(argv [][]byte) {
	for _, argument := range argv[1:3] {
		if n, ok := wire.ParseInteger(argument); !ok || n < 0 {
			c.reply(errorf("value is out of range, must be positive"))
			return
		}
	}
	if c.validTimeout(argv[3]) {
		c.reply(command.Array(command.Integer(1), command.Integer(c.otherVoters())))
	}
}

// validTimeout answers the error if the argument is no timeout in ms.
func (c *connection) validTimeout(argument []byte) bool {
	timeout, ok := wire.ParseInteger(argument)
	switch {
	case !ok:
		c.reply(errorf("timeout is not an integer or out of range"))
		return false
	case timeout < 0:
		c.reply(errorf("timeout is negative"))
		return false
	}
	return true
}

// settings is what CONFIG GET shows: what clients ask for, as it holds here.
func (c *connection) settings() [][2]string {
	config := c.server.config
	return [][2]string{
		{"appendonly", "yes"},
		{"appendfsync", "always"},
		{"cluster-enabled", "no"},
		{"databases", strconv.Itoa(command.MaxDatabases)},
		{"latency-monitor-threshold", strconv.FormatInt(stats.SlowThreshold.Milliseconds(), 10)},
		{"maxclients", strconv.Itoa(config.MaxClients)},
		{"maxmemory", strconv.FormatInt(c.server.native.StateUsage().Limit, 10)},
		{"maxmemory-policy", "noeviction"},
		{"notify-keyspace-events", c.server.keyspaceClasses().String()},
		{"proto-max-bulk-len", strconv.Itoa(command.MaxValueBytes)},
		{"replica-read-only", "yes"},
		{"save", ""},
		{"slave-read-only", "yes"},
		{"slowlog-log-slower-than", strconv.FormatInt(stats.SlowThreshold.Microseconds(), 10)},
		{"slowlog-max-len", strconv.Itoa(stats.SlowLogLength)},
		{"timeout", strconv.Itoa(int(config.IdleTimeout.Seconds()))},
	}
}

func (c *connection) configGet(argv [][]byte) {
	c.probing.sawStandalone = true
	var pairs []command.Reply
	for _, setting := range c.settings() {
		for _, pattern := range argv[2:] {
			if name, matches := settingAsAsked(string(pattern), setting[0]); matches {
				pairs = append(pairs, bulk(name), bulk(setting[1]))
				break
			}
		}
	}
	c.reply(command.Map(pairs...))
}

// settingAsAsked is the name under which a setting is answered if the pattern asks for it: a name is answered in the letters in which it was asked for.
func settingAsAsked(pattern, setting string) (name string, matches bool) {
	if !strings.ContainsAny(pattern, "[*?") {
		return pattern, strings.EqualFold(pattern, setting)
	}
	matches, err := path.Match(strings.ToLower(pattern), setting)
	return setting, err == nil && matches
}

func (c *connection) describeAll([][]byte) {
	raw := wire.AppendArrayHeader(nil, len(commandsSorted))
	for _, r := range commandsSorted {
		raw = r.appendInfo(raw, c.protocol)
	}
	c.replyRaw(raw)
}

func (c *connection) commandInfo(argv [][]byte) {
	if len(argv) == 2 {
		c.describeAll(nil)
		return
	}
	raw := wire.AppendArrayHeader(nil, len(argv)-2)
	for _, name := range argv[2:] {
		if r := findFull(name); r != nil {
			raw = r.appendInfo(raw, c.protocol)
		} else {
			raw = wire.AppendNil(raw, c.protocol)
		}
	}
	c.replyRaw(raw)
}

// findFull finds a command by its name, or a subcommand by "container|name".
func findFull(name []byte) *row {
	first, rest, isChild := strings.Cut(string(name), "|")
	r := findByName([]byte(first))
	switch {
	case r == nil || r.hidden:
		return nil
	case isChild:
		return r.child([]byte(rest))
	}
	return r
}

// appendInfo writes the row as COMMAND shows it: ten fields, of which tips and key specifications are empty.
func (r *row) appendInfo(to []byte, protocol wire.Protocol) []byte {
	to = wire.AppendArrayHeader(to, 10)
	to = wire.AppendBulk(to, r.fullName())
	to = wire.AppendInteger(to, int64(r.arity))
	to = appendWords(to, protocol, r.flags)
	to = wire.AppendInteger(to, int64(r.firstKey))
	to = wire.AppendInteger(to, int64(r.lastKey))
	to = wire.AppendInteger(to, int64(r.keyStep))
	to = appendWords(to, protocol, r.categories)
	to = wire.AppendArrayHeader(to, 0)
	to = wire.AppendArrayHeader(to, 0)
	to = wire.AppendArrayHeader(to, len(r.children))
	for _, child := range r.children {
		to = child.appendInfo(to, protocol)
	}
	return to
}

func appendWords(to []byte, protocol wire.Protocol, words string) []byte {
	list := strings.Fields(words)
	to = wire.AppendSetHeader(to, protocol, len(list))
	for _, word := range list {
		to = wire.AppendStatus(to, word)
	}
	return to
}

func (c *connection) commandList([][]byte) {
	names := make([]command.Reply, 0, len(commandsSorted))
	for _, r := range commandsSorted {
		names = append(names, bulk(r.name))
	}
	c.reply(command.Array(names...))
}

func (c *connection) commandDocs(argv [][]byte) {
	rows := commandsSorted
	if len(argv) > 2 {
		rows = nil
		for _, name := range argv[2:] {
			if r := findFull(name); r != nil {
				rows = append(rows, r)
			}
		}
	}
	var pairs []command.Reply
	for _, r := range rows {
		pairs = append(pairs, bulk(r.fullName()), r.docs())
	}
	c.reply(command.Map(pairs...))
}

func (r *row) docs() command.Reply {
	pairs := []command.Reply{bulk("summary"), bulk(r.summary), bulk("group"), bulk(r.group)}
	if r.usage != "" {
		pairs = append(pairs, bulk("usage"), bulk(r.usage))
	}
	if len(r.children) > 0 {
		var children []command.Reply
		for _, child := range r.children {
			children = append(children, bulk(child.fullName()), child.docs())
		}
		pairs = append(pairs, bulk("subcommands"), command.Map(children...))
	}
	return command.Map(pairs...)
}
