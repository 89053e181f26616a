package proxy

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// maxDryRuns bounds the kinds of requests whose permissions in coordd are being followed.
	maxDryRuns = 4096
	// maxKindPrefixes bounds the prefixes by which the kinds of requests differ.
	maxKindPrefixes = 8
	// dryRunInterval is the time after which a kind of request that has passed is checked again.
	dryRunInterval = 10 * time.Second
)

// requestKind groups requests that need the same permissions in coordd.
type requestKind struct {
	server                    move.Server
	command, script, prefixes string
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
	var prefixes []string
	for _, name := range r.Names {
		if len(prefixes) < maxKindPrefixes && !fsm.StartsWithAny(name, prefixes) {
			prefixes = append(prefixes, move.PrefixOf(name))
		}
	}
	kind := requestKind{c.coorddServer(), r.Command, r.script.hash, strings.Join(prefixes, " ")}
	d := &c.proxy.dryRuns
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byKind[kind] != nil || len(d.byKind) >= maxDryRuns {
		return
	}
	run := &dryRun{commands: [][]string{nil}}
	for _, argument := range r.script.withText(r.argv) {
		argument = argument[:min(len(argument), command.MaxNameBytes)]
		run.commands[0] = append(run.commands[0], string(argument))
	}
	if r.script.analysis != nil {
		r.script.analysis.Accesses(r.argv, func(a routing.Access) {
			if a.Command != "" && !a.Guessed && r.table.Covers(a.Name) {
				call := slices.Repeat([]string{string(a.Name)}, a.Length)
				call[0] = a.Command
				run.commands = append(run.commands, call)
			}
		})
	}
	d.byKind[kind] = run
	syncutil.Signal(d.added)
}

// queueBareDryRun is queueDryRun for a command without names.
func (c *connection) queueBareDryRun(argv [][]byte) {
	route := &routing.Route{Command: strings.ToLower(string(argv[0]))}
	c.queueDryRun(&request{Route: route, argv: argv})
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
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, retryInterval) {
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
		p.judgeDryRun(kind, run, replies)
	}
}

// refusedName matches the name in coordd's reason for a refusal.
var refusedName = regexp.MustCompile(`(?s)access the '(.*)' (?:key|channel)$`)

func (p *Proxy) judgeDryRun(kind requestKind, run *dryRun, replies []wire.Value) {
	name := strings.ToUpper(kind.command)
	subject := fmt.Sprintf("user %.40s %s %.8s %.100s",
		cmp.Or(kind.server.User, "default"), kind.command, kind.script, kind.prefixes)
	for _, reply := range replies {
		text := string(reply.Text)
		switch {
		case reply.Type == wire.Bulk || move.Refused(reply.Err()):
			if at := refusedName.FindStringSubmatchIndex(text); at != nil {
				text = text[:at[2]-1] + p.table.Load().Quote(text[at[2]:at[3]]) + text[at[3]+1:]
			}
			run.expires = time.Now()
			p.found(move.Unsupported, subject, fmt.Sprintf("coordd would refuse %s: %s", name, text))
			return
		case reply.Type == wire.Error && wire.ReplyError(text).Code() != "ERR": // it stays due
			p.found(move.Unsupported, subject,
				fmt.Sprintf("coordd has not yet said whether it would allow %s: %s", name, text))
			return
		}
	}
	run.expires = time.Now().Add(dryRunInterval)
	p.observed.resolved(move.Unsupported, subject)
}
