package locktest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Limits of what is recorded.
const (
	maxCommands  = 500_000
	maxArguments = 8
	maxWordBytes = 20
	maxReplyText = 60
)

// command is one command of a worker, with its reply.
type command struct {
	worker, server string
	name, key      string // name is in upper case
	text           string // shortened for people
	conditional    bool   // a SET with NX, XX or a comparison
	sent, answered int64  // answered is 0 without a reply
	reply          string
	failed         bool // the reply is an error
}

func (c command) is(names ...string) bool { return slices.Contains(names, c.name) }

func (c command) isScript() bool { return c.is("EVAL", "EVALSHA", "FCALL") }

func (c command) isHandshake() bool { return c.is("HELLO", "CLIENT", "INFO", "PING") }

func (c command) isRead() bool { return c.is("GET", "EXISTS", "TTL", "PTTL") }

// maySetTTL reports whether the command can acquire or renew a lock.
func (c command) maySetTTL() bool {
	return c.isScript() || c.is("SET", "SETNX", "SETEX", "PSETEX", "EXPIRE", "PEXPIRE")
}

func (c command) mayRelease() bool { return c.isScript() || c.is("DEL", "UNLINK", "GETDEL") }

// succeeded reports whether the reply says that the command had an effect. Some scripts, such as
// Redisson's, return nil on success.
func (c command) succeeded() bool {
	return c.answered != 0 && !c.failed && c.reply != "0" && (c.reply != "nil" || c.isScript())
}

func parseCommand(request wire.Value) command {
	var words []string
	for _, element := range request.Elements {
		words = append(words, string(element.Text))
	}
	if len(words) == 0 {
		return command{}
	}
	c := command{name: strings.ToUpper(words[0])}
	arguments := words[1:]
	switch {
	case c.is("AUTH", "HELLO"): // they may have a password
		arguments = nil
	case c.isScript() && len(arguments) > 2:
		c.key = arguments[2]
	case len(arguments) > 0:
		c.key = arguments[0]
	}
	c.conditional = c.is("SET") && len(arguments) > 2 &&
		slices.ContainsFunc(arguments[2:], func(option string) bool {
			option = strings.ToUpper(option)
			return option == "NX" || option == "XX" || strings.HasPrefix(option, "IF")
		})
	c.text = shorten(c.name, maxWordBytes)
	for _, word := range arguments[:min(len(arguments), maxArguments)] {
		c.text += " " + shorten(word, maxWordBytes)
	}
	return c
}

// shorten makes text fit on one line of a terminal.
func shorten(text string, limit int) string {
	suffix := ""
	if len(text) > limit {
		text, suffix = strings.ToValidUTF8(text[:limit], ""), "…"
	}
	quoted := strconv.Quote(strings.Join(strings.Fields(text), " "))
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`) + suffix
}

func describeReply(reply wire.Value) string {
	switch reply.Type {
	case wire.Nil:
		return "nil"
	case wire.Integer, wire.Boolean:
		return strconv.FormatInt(reply.Integer, 10)
	case wire.Array, wire.Map, wire.Set:
		return fmt.Sprintf("(%s)", reply.Type)
	case wire.Bulk:
		return `"` + shorten(string(reply.Text), maxWordBytes) + `"`
	}
	return shorten(string(reply.Text), maxReplyText)
}

// commandLog holds the commands of all workers, in the order in which they were sent.
type commandLog struct {
	mu       sync.Mutex
	commands []*command
	lastSent map[string]int64 // by worker
	servers  map[string]bool  // those that received a command
}

func newCommandLog() *commandLog {
	return &commandLog{lastSent: map[string]int64{}, servers: map[string]bool{}}
}

func (l *commandLog) all() []command {
	l.mu.Lock()
	defer l.mu.Unlock()
	commands := make([]command, len(l.commands))
	for i, c := range l.commands {
		commands[i] = *c
	}
	return commands
}

func (l *commandLog) lastSentBy(worker string) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastSent[worker]
}

func (l *commandLog) serversUsed() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.servers)
}

// explainStall says what the last attempt to take the lock suggests if no worker gets it.
func (l *commandLog) explainStall() string {
	for _, c := range slices.Backward(l.all()) {
		switch {
		case c.answered == 0 || c.isHandshake():
		case c.failed:
			return fmt.Sprintf("the last reply to %s was the error %q", c.name, c.reply)
		default:
			return "the lock needs a TTL, and " + flushAdvice
		}
	}
	return "no server has replied"
}

// connectionLog matches the replies of one connection with its commands.
type connectionLog struct {
	log            *commandLog
	worker, server string
	pending        []*command
	subscribed     bool // replies and commands do not match any more
}

func (c *connectionLog) request(request wire.Value, at int64) {
	next := parseCommand(request)
	next.worker, next.server, next.sent = c.worker, c.server, at
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	c.log.lastSent[c.worker], c.log.servers[c.server] = at, true
	c.subscribed = c.subscribed || strings.HasSuffix(next.name, "SUBSCRIBE")
	if len(c.log.commands) < maxCommands {
		c.log.commands = append(c.log.commands, &next)
		if !c.subscribed {
			c.pending = append(c.pending, &next)
		}
	}
}

func (c *connectionLog) reply(reply wire.Value, at int64) {
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	if len(c.pending) == 0 || reply.Type == wire.Push {
		return
	}
	first := c.pending[0]
	c.pending = c.pending[1:]
	first.answered, first.reply, first.failed = at, describeReply(reply), reply.Type == wire.Error
}
