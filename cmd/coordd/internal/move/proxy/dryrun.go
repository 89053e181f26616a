package proxy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// maxDryRuns bounds the kinds of requests whose permissions in coordd are being followed.
	maxDryRuns = 4096
	// dryRunInterval is the time after which a kind of request that has passed is checked again.
	dryRunInterval = 10 * time.Second
)

// requestKind groups requests that need the same permissions in coordd.
type requestKind struct {
	server                  move.Server
	command, script, prefix string
}

// dryRun is an example of a kind of request, with the commands that its script may run.
type dryRun struct {
	commands [][]string
	// expires is zero until coordd has answered. The next such request after it is checked again.
	expires time.Time
}

// dryRuns finds out, while Redis serves, whether coordd would allow the clients' requests.
type dryRuns struct {
	mu     sync.Mutex
	byKind map[requestKind]*dryRun
	added  chan struct{}
}

// queueDryRun does not delay the request.
func (c *connection) queueDryRun(r *request) {
	kind := requestKind{c.coorddServer(), r.Command, r.script.hash, move.PrefixOf(r.Names[0])}
	d := &c.proxy.dryRuns
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byKind[kind] != nil || len(d.byKind) >= maxDryRuns {
		return
	}
	run := &dryRun{commands: [][]string{nil}}
	for _, argument := range r.argv {
		argument = argument[:min(len(argument), command.MaxNameBytes)]
		run.commands[0] = append(run.commands[0], string(argument))
	}
	if r.script.analysis != nil {
		r.script.analysis.Accesses(r.argv, func(a routing.Access) {
			if a.Command != "" && !a.Guessed && c.table.Covers(a.Name) {
				call := slices.Repeat([]string{string(a.Name)}, a.Length)
				call[0] = a.Command
				run.commands = append(run.commands, call)
			}
		})
	}
	d.byKind[kind] = run
	notify(d.added)
}

// due returns the examples that are not checked yet, by user, and forgets the expired ones.
func (d *dryRuns) due() map[move.Server]map[requestKind]*dryRun {
	d.mu.Lock()
	defer d.mu.Unlock()
	due := map[move.Server]map[requestKind]*dryRun{}
	for kind, run := range d.byKind {
		if run.expires.IsZero() {
			if due[kind.server] == nil {
				due[kind.server] = map[requestKind]*dryRun{}
			}
			due[kind.server][kind] = run
		} else if time.Now().After(run.expires) {
			delete(d.byKind, kind)
		}
	}
	return due
}

func (p *Proxy) runDryRuns(ctx context.Context) {
	for ; ctx.Err() == nil; sleep(ctx, retryInterval) {
		for server, runs := range p.dryRuns.due() {
			p.dryRunAs(ctx, server, runs)
		}
		select {
		case <-p.dryRuns.added:
		case <-time.After(pollInterval):
		case <-ctx.Done():
		}
	}
}

// dryRunAs leaves the examples due if coordd is unreachable.
func (p *Proxy) dryRunAs(ctx context.Context, server move.Server, runs map[requestKind]*dryRun) {
	conn, _, err := p.dialNode(ctx, server, wire.RESP3, p.table.Load())
	if move.Refused(err) {
		for _, run := range runs {
			run.expires = time.Now()
		}
	}
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	user := cmp.Or(server.User, "default")
	for kind, run := range runs {
		var questions [][]string
		for _, argv := range run.commands {
			questions = append(questions, append([]string{"ACL", "DRYRUN", user}, argv...))
		}
		replies, _ := conn.Pipeline(ctx, questions...) // errors in replies are examined below
		if replies == nil {
			return
		}
		subject := fmt.Sprintf("user %.40s %s %.8s %s", user, kind.command, kind.script, kind.prefix)
		at := slices.IndexFunc(replies, func(reply wire.Value) bool {
			return reply.Type == wire.Bulk || move.Refused(reply.Err())
		})
		if run.expires = time.Now(); at >= 0 {
			p.found(move.Unsupported, subject, fmt.Sprintf("coordd would refuse %s: %s",
				strings.ToUpper(kind.command), replies[at].Text))
		} else {
			run.expires = run.expires.Add(dryRunInterval)
			p.observed.resolved(move.Unsupported, subject)
		}
	}
}
