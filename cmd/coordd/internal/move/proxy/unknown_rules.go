package proxy

import (
	"context"
	"fmt"
	"slices"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/redisacl"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// An ACL rule that the proxy does not know stops a switch. If it appears later, it must not make
// the proxy refuse a holder's renewal or release. It therefore restricts nothing, and because it
// may grant something, Redis decides what the user's known rules do not allow.

// maxGrants bounds the answers of Redis that are remembered.
const maxGrants = 4096

// setUnknownRules replaces the findings about the rules in the last ACL LIST.
func (p *Proxy) setUnknownRules(rules []redisacl.UnknownRule) {
	r := &p.users
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, old := range r.unknownRules {
		finding := move.UnknownRuleFinding(old)
		if !slices.Contains(rules, old) {
			p.observed.resolved(finding.Kind, finding.Subject)
		}
	}
	r.unknownRules, r.grants = rules, nil
}

func (p *Proxy) reportUnknownRules() {
	p.users.mu.Lock()
	defer p.users.mu.Unlock()
	for _, rule := range p.users.unknownRules {
		p.record(move.UnknownRuleFinding(rule))
	}
}

// redisGrants reports whether Redis would let the client's user run a command, if that user has an
// unknown rule. A grant is remembered until ACL LIST changes, so that it outlasts an outage. key
// has the parts of the command on which a permission can depend.
func (c *connection) redisGrants(user *redisacl.User, argv [][]byte, key ...string) bool {
	if !user.HasUnknownRule() {
		return false
	}
	r, id := &c.proxy.users, fmt.Sprintf("%q %q", c.userName(), key)
	r.mu.Lock()
	granted := r.grants[id]
	r.mu.Unlock()
	if granted || c.proxy.control.down.Load() {
		return granted
	}
	question := []string{"ACL", "DRYRUN", c.userName()}
	for _, argument := range argv {
		question = append(question, string(argument[:min(len(argument), command.MaxNameBytes)]))
	}
	// Without an answer, the known rules apply. The control connection keeps readUsers from
	// clearing the grants between the answer and its entry.
	_ = c.proxy.control.use(c.lasting, func(ctx context.Context, conn *move.Conn) error {
		reply, err := conn.Do(ctx, question...)
		if granted = err == nil && reply.Type != wire.Bulk && string(reply.Text) == "OK"; granted {
			r.mu.Lock()
			defer r.mu.Unlock()
			if r.grants == nil || len(r.grants) >= maxGrants {
				r.grants = map[string]bool{}
			}
			r.grants[id] = true
		}
		return err
	})
	return granted
}

// exampleOf returns a request of a length in which every argument is the name. An empty command
// stands for one that a script computes.
func exampleOf(name, key string, length int) [][]byte {
	if name == "" {
		name, length = "getset", 3 // it needs to read and to write
	}
	argv := slices.Repeat([]string{key}, max(length, 2))
	argv[0] = name
	return words(argv...)
}
