package assess

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/internal/lua"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// maxLag is how far the observation may fall behind. Redis buffers what is not read yet.
	maxLag      = time.Second
	quitTimeout = 10 * time.Second
)

// watcher interprets the output of MONITOR.
type watcher struct {
	groups   *groups
	database string
	// verdicts has the compiler's result for each script whose text was seen.
	verdicts map[string]error
	// transactions has the open WATCH or MULTI of each client.
	transactions map[string]*request
	script       *request // the last one, to which lines from "lua" belong
}

// request collects the names of a command, script or transaction, which must all be at one side.
type request struct {
	command string
	groups  []*group
	inMulti bool
	script  string // the hash of the last one
	// compared is set when a script has read a key, so that a later DEL is a conditional release.
	compared bool
}

// run returns how long it has watched.
func (w *watcher) run(
	ctx context.Context, server move.Server, length time.Duration,
) (time.Duration, error) {
	conn, err := server.Dial(ctx, wire.RESP2)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if _, err := conn.Do(ctx, "MONITOR"); err != nil {
		return 0, fmt.Errorf("MONITOR: %w", err)
	}
	w.verdicts, w.transactions = map[string]error{}, map[string]*request{}
	began := time.Now()
	// An interrupt ends the observation, not the assessment. The reply to QUIT follows all lines.
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		_ = conn.SetDeadline(time.Now().Add(quitTimeout))
		_, _ = conn.Write([]byte("QUIT\r\n")) // the read reports a failure
	})()
	var least time.Duration // the smallest delay seen, which includes the clocks' difference
	for first := true; ; first = false {
		reply, err := conn.Replies.Read()
		if err != nil {
			return 0, fmt.Errorf("MONITOR: %w", err)
		}
		if string(reply.Text) == "OK" {
			return min(time.Since(began), length), nil
		}
		line, ok := parseLine(reply.Text)
		if !ok {
			continue
		}
		delay := time.Since(line.at)
		if first || delay < least {
			least = delay
		}
		if delay-least > maxLag {
			return min(time.Since(began), length-1), nil
		}
		w.observe(line)
	}
}

// line is one command that Redis has run.
type line struct {
	at               time.Time
	database, client string
	argv             [][]byte
}

// parseLine reads `1339518083.107412 [0 127.0.0.1:60866] "get" "key"`.
func parseLine(text []byte) (l line, ok bool) {
	head, quoted, found := bytes.Cut(text, []byte(`] "`))
	stamp, origin, _ := strings.Cut(string(head), " [")
	seconds, err := strconv.ParseFloat(stamp, 64)
	if !found || err != nil {
		return l, false
	}
	l.at = time.UnixMicro(int64(seconds * 1e6))
	l.database, l.client, _ = strings.Cut(origin, " ")
	// MONITOR quotes arguments as inline commands do.
	l.argv, err = wire.ParseRequest(slices.Concat([]byte(`"`), quoted, []byte("\r\n")))
	return l, err == nil && len(l.argv) > 0
}

func (w *watcher) observe(l line) {
	name := strings.ToLower(string(l.argv[0]))
	if name == "script" && len(l.argv) == 3 && strings.EqualFold(string(l.argv[1]), "load") {
		w.compile(l.argv[2])
	}
	if l.client == "lua" {
		if w.script != nil {
			w.observeCall(name, l.argv)
		}
		return
	}
	w.script = nil
	r := w.requestOf(l.client, name)
	if l.database != w.database && !move.IsPublish(name) {
		return
	}
	names, known := move.NamesOf(name, l.argv)
	if !known && hasFirstKey(name) {
		names = l.argv[1:min(2, len(l.argv))]
	}
	touched := w.touch(r, name, names, l.argv)
	for _, g := range touched {
		g.commands++
	}
	if move.IsScript(name) && len(l.argv) > 2 {
		w.script, r.compared = r, false
		w.observeScript(name, l.argv[1], touched)
		return
	}
	claims, overwrites := effectOf(name, l.argv)
	for _, g := range touched {
		g.claimed, g.data = g.claimed || claims, g.data || overwrites
	}
}

// requestOf returns the request that a client's command belongs to.
func (w *watcher) requestOf(client, name string) *request {
	open := w.transactions[client]
	switch name {
	case "multi", "watch":
		if open == nil && len(w.transactions) < maxGroups {
			open = &request{command: "MULTI"}
			w.transactions[client] = open
		}
		if open != nil {
			open.inMulti = name == "multi"
			return open
		}
	case "exec", "discard", "unwatch":
		delete(w.transactions, client)
	}
	if open != nil && open.inMulti {
		return open
	}
	return &request{command: strings.ToUpper(name)}
}

// touch adds names to a request, and returns their distinct groups.
func (w *watcher) touch(r *request, name string, names, argv [][]byte) (touched []*group) {
	const maxLinked = 16
	for _, each := range names {
		g := w.groups.use(string(each))
		if slices.Contains(touched, g) || len(touched) == maxLinked {
			continue
		}
		touched = append(touched, g)
		if err := move.CheckCommand(name, argv); err != nil {
			g.problem = err.Error()
		}
		if slices.Contains(r.groups, g) || len(r.groups) == maxLinked {
			continue
		}
		for _, other := range r.groups {
			g.links[other.prefix], other.links[g.prefix] = r.command, r.command
		}
		r.groups = append(r.groups, g)
	}
	return touched
}

func (w *watcher) compile(source []byte) (hash string) {
	hash = move.ScriptHash(source)
	if _, known := w.verdicts[hash]; !known && len(w.verdicts) < maxGroups {
		verdict := move.CheckScript(source)
		if verdict == nil {
			verdict = lua.CheckGlobals(source)
		}
		w.verdicts[hash] = verdict
	}
	return hash
}

func (w *watcher) observeScript(name string, script []byte, touched []*group) {
	hash := strings.ToLower(string(script))
	if !strings.Contains(name, "sha") {
		hash = w.compile(script)
	}
	w.script.script = hash
	verdict, compiled := w.verdicts[hash]
	for _, g := range touched {
		g.noteScript(hash)
		switch {
		case verdict != nil:
			g.problem = fmt.Sprintf("script %.8s: %v", hash, verdict)
		case !compiled && librariesOf(hash) == nil:
			g.unknown = hash
		case g.unknown == hash:
			g.unknown = ""
		}
	}
}

// observeCall notes a command that the current script has run.
func (w *watcher) observeCall(name string, argv [][]byte) {
	r := w.script
	names, known := move.NamesOf(name, argv)
	if !known && hasFirstKey(name) {
		names = argv[1:min(2, len(argv))]
	}
	claims, _ := effectOf(name, argv)
	for _, g := range w.touch(r, name, names, argv) {
		g.noteScript(r.script)
		if len(r.groups) > 0 && g != r.groups[0] {
			g.commands++ // a name that the script has computed
			g.locked = g.locked || move.IsPublish(name) && r.groups[0].locked
		}
		g.claimed = g.claimed || claims
		g.locked = g.locked || r.compared && (name == "del" || name == "unlink") && g.claimed
		g.redisson = g.redisson || name == "hincrby" && len(argv) > 2 && redissonHolder.Match(argv[2])
	}
	r.compared = r.compared || name == "get"
}

// effectOf reports whether a command takes a name as locks do, or writes it as locks do not.
func effectOf(name string, argv [][]byte) (claims, overwrites bool) {
	has := func(options ...string) bool {
		return slices.ContainsFunc(argv[min(3, len(argv)):], func(option []byte) bool {
			return len(option) <= len("keepttl") && slices.Contains(options, strings.ToLower(string(option)))
		})
	}
	switch name {
	case "set":
		return has("nx") && has("px", "ex", "pxat", "exat"), !has("nx", "xx", "ifeq")
	case "setex", "psetex", "mset", "hset", "hmset", "sadd", "append":
		return false, true
	}
	return false, false
}

// hasFirstKey reports whether a command that coordd lacks has a key as its first argument. It
// covers the families of Redis' own types and of its common modules.
func hasFirstKey(name string) bool {
	if redissyntax.Lookup([]byte(name)) != nil || name == "hello" || name == "pfselftest" {
		return false
	}
	return strings.Contains(name, ".") || slices.Contains([]string{
		"append", "setrange", "setbit", "getbit", "bitcount", "bitpos", "bitfield", "rename",
		"renamenx", "copy", "move", "dump", "restore", "sort", "sort_ro", "lcs", "xadd", "xlen",
		"xrange", "xrevrange", "xdel", "xtrim", "xack", "xclaim", "xautoclaim", "xpending",
	}, name) || slices.ContainsFunc([]string{"h", "geo", "pf"}, func(family string) bool {
		return strings.HasPrefix(name, family)
	})
}
