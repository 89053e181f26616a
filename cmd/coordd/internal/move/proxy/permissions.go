package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/redisacl"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/transport/resp/wire"
)

// credentials are those of a client. The zero value stands for a client that has not sent AUTH.
type credentials struct{ user, password string }

func (c credentials) userName() string { return cmp.Or(c.user, "default") }

func parseAuth(argv [][]byte) credentials {
	parsed := credentials{"default", string(argv[len(argv)-1])}
	if len(argv) == 3 {
		parsed.user = string(argv[1])
	}
	return parsed
}

// maxLogins bounds the credentials that are remembered for an outage of Redis.
const maxLogins = 4096

// redisUsers is the proxy's copy of the users of Redis.
type redisUsers struct {
	// byName is nil until ACL LIST has succeeded.
	byName atomic.Pointer[map[string]*redisacl.User]
	lines  []string // from which byName was parsed; guarded by the control connection

	mu           sync.Mutex
	logins       map[credentials]bool // that Redis has accepted
	unknownRules []redisacl.UnknownRule
	grants       map[string]bool // see redisGrants
}

// lookup returns a user, or nil if Redis has none of that name. known is false without a copy.
func (r *redisUsers) lookup(name string) (user *redisacl.User, known bool) {
	if users := r.byName.Load(); users != nil {
		return (*users)[name], true
	}
	return nil, false
}

// acceptsOffline reports whether Redis has accepted the credentials before, and still listed them
// when it was last reached. The list alone would miss checks that a provider adds.
func (r *redisUsers) acceptsOffline(c credentials) bool {
	user, _ := r.lookup(c.userName())
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.logins[c] && user.Accepts(c.password)
}

// mayNeedNoPassword reports whether Redis is not known to refuse clients that have not logged in.
func (r *redisUsers) mayNeedNoPassword() bool {
	user, known := r.lookup(credentials{}.userName())
	return !known || (user != nil && user.Accepts(""))
}

// noteLogin records credentials that Redis has accepted.
func (p *Proxy) noteLogin(ctx context.Context, c credentials) {
	r := &p.users
	if user, known := r.lookup(c.userName()); known && user == nil {
		// The user is new. If this fails, watchPrimary tries again.
		_ = p.control.use(ctx, p.readUsers)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.logins == nil || len(r.logins) >= maxLogins {
		r.logins = map[credentials]bool{}
	}
	r.logins[c] = true
}

// readUsers refreshes the copy. If Redis refuses, the last copy stays in use.
func (p *Proxy) readUsers(ctx context.Context, conn *move.Conn) error {
	if p.IgnoreRedisACL || p.RedisOnly {
		return nil
	}
	list := func(arguments ...string) ([]string, error) {
		reply, err := conn.Do(ctx, arguments...)
		return move.Texts(reply), err
	}
	lines, err := list("ACL", "LIST")
	if err == nil && !slices.Equal(lines, p.users.lines) {
		var users map[string]*redisacl.User
		categories := map[string][]string{}
		category := func(name string) (_ []string, err error) {
			if categories[name] == nil {
				categories[name], err = list("ACL", "CAT", name)
			}
			return categories[name], err
		}
		if users, err = redisacl.Parse(lines, p.Record.Database, category); err == nil {
			p.users.lines = lines
			p.users.byName.Store(&users)
			p.setUnknownRules(redisacl.UnknownRules(lines))
			p.reportUnknownRules()
		}
	}
	if _, refused := errors.AsType[wire.ReplyError](err); refused && !busy(err) {
		p.found(move.Unsupported, "acl", "the proxy cannot apply the permissions of Redis users; "+
			"allow its user ACL LIST and ACL CAT, or give --ignore-redis-acl")
		return nil
	} else if err == nil {
		p.observed.resolved(move.Unsupported, "acl")
	}
	return err
}

// denied returns the command of a request that the client's Redis user may not run, or "".
func (c *connection) denied(r *request) (name string) {
	user, known := c.proxy.users.lookup(c.userName())
	if !known || user.Unrestricted() {
		return ""
	}
	name = r.Command
	if name == "object" || name == "memory" {
		name += "|" + strings.ToLower(string(r.argv[1]))
	}
	asked := r.argv
	if name == "fence" { // Redis does not know it
		asked = exampleOf("get", r.Names[0], 2)
	}
	if !allows(user, name, r.Names...) &&
		!c.redisGrants(user, asked, append([]string{name}, r.Names...)...) {
		return name
	}
	if !move.IsScript(name) {
		return ""
	}
	if r.script.analysis == nil {
		if !c.scriptMayCall(user, routing.Access{}, r.table.Record.AllPrefixes()) {
			return name
		}
		return ""
	}
	name = ""
	r.script.analysis.Accesses(r.argv, func(a routing.Access) {
		// coordd confines scripts to the moved names, so only those need a check.
		var names []string
		if r.table.Covers(a.Name) {
			names = []string{string(a.Name)}
		} else if !a.Complete {
			names = slices.DeleteFunc(r.table.Record.AllPrefixes(), func(prefix string) bool {
				return !strings.HasPrefix(prefix, string(a.Name))
			})
		}
		for i := 0; i < len(names) && !a.Complete; i++ {
			names[i] += "\xff" // only a pattern with a wildcard covers the unknown rest
		}
		if !c.scriptMayCall(user, a, names) {
			name = cmp.Or(a.Command, r.Command)
		}
	})
	return name
}

// scriptMayCall checks one command of a script on the names that it may use.
func (c *connection) scriptMayCall(user *redisacl.User, a routing.Access, names []string) bool {
	if allows(user, a.Command, names...) {
		return true
	}
	return user.HasUnknownRule() && !slices.ContainsFunc(names, func(name string) bool {
		return !c.redisGrants(user, exampleOf(a.Command, name, a.Length), a.Command, name)
	})
}

// mayRun reports whether the client's Redis user may run a command without names, as far as known.
func (c *connection) mayRun(name string) bool {
	user, _ := c.proxy.users.lookup(c.userName())
	return user == nil || user.Allows(name, redisacl.Read) || c.redisGrants(user, words(name), name)
}

// checkOwnUser reports the permissions in Redis that the proxy needs only later: after a switch, or
// when it stops.
func (p *Proxy) checkOwnUser() {
	name := cmp.Or(p.Redis.User, "default")
	user, _ := p.users.lookup(name)
	if user == nil || user.HasUnknownRule() {
		return
	}
	keys := []string{p.Record.GuardKey()}
	for _, prefix := range p.table.Load().Record.AllPrefixes() {
		keys = append(keys, prefix+"\xff") // only a pattern with a wildcard covers it
	}
	const unwatched = "writes that bypass the proxies are not noticed"
	for _, need := range []struct {
		command, otherwise string
		allowed            bool
	}{
		{"CLIENT UNBLOCK", "a stopping proxy cannot end blocked commands",
			user.Allows("client|unblock", redisacl.Read)},
		{"CLIENT TRACKING", unwatched, user.Allows("client|tracking", redisacl.Read)},
		{"EXISTS on moved keys and " + keys[0], unwatched, user.Allows("exists", redisacl.Read, keys...)},
	} {
		if need.allowed {
			p.observed.resolved(move.Warning, aclSubject(name, need.command))
		} else {
			p.lacksInRedis(move.Warning, name, need.command, need.otherwise)
		}
	}
}

// lacksInRedis reports a command that the proxy sends as a Redis user, which may not run it.
func (p *Proxy) lacksInRedis(kind move.FindingKind, user, command, otherwise string) {
	p.found(kind, aclSubject(user, command),
		fmt.Sprintf("the Redis user %.40q needs %s; otherwise %s", user, command, otherwise))
}

func aclSubject(user, command string) string { return fmt.Sprintf("acl %.40s %s", user, command) }

// noteOwnRequest reports a permission that the proxy's own user lacks in coordd. err is the result
// of the request that the task needs.
func (p *Proxy) noteOwnRequest(task string, err error) {
	if refused, is := errors.AsType[*client.ServerError](err); is && refused.Code == "NOPERM" {
		p.found(move.Warning, task, fmt.Sprintf("the proxy cannot %s in coordd: %v", task, refused))
	} else if err == nil {
		p.observed.resolved(move.Warning, task)
	}
}

// allows checks one command. An empty name stands for any command on keys or channels.
func allows(user *redisacl.User, name string, names ...string) bool {
	if name == "" {
		return !slices.ContainsFunc(redissyntax.Commands(), func(row *redissyntax.Command) bool {
			return (row.FirstKey > 0 || row.Name == "publish") && !allows(user, row.Name, names...)
		})
	}
	need := redisacl.Write
	switch row := redissyntax.Lookup([]byte(name)); {
	case move.IsPublish(name):
		need = redisacl.Channel
	case name == "fence": // Redis does not know it
		name, need = "get", redisacl.Read
	case row != nil && row.Flags&redissyntax.Write == 0, name == "watch",
		strings.HasSuffix(name, "_ro"), strings.Contains(name, "|"):
		need = redisacl.Read
	}
	underlying := make([]string, len(names))
	for i, each := range names {
		underlying[i] = fsm.Underlying(each)
	}
	return user.Allows(name, need, underlying...)
}

func (c *connection) noPermission(name string) refusal {
	return refusal(fmt.Sprintf("NOPERM the Redis user %.40q has no permissions to run '%.40s' on "+
		"this name", c.userName(), name))
}
