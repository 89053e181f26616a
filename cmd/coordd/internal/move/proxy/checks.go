package proxy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
)

// observe counts a request on moved names and notes what would prevent a switch.
func (c *connection) observe(r *request) error {
	if !c.authenticated {
		return refusal("NOAUTH Authentication required.")
	}
	p := c.proxy
	p.observed.count(p.observed.report.Commands, r.Command)
	r.denied = c.denied(r)
	side, bothSides := c.table.Side(r.Route)
	inRedis := side == move.Redis
	if r.script.hash != "" {
		if err := c.observeScript(r, inRedis); err != nil {
			return err
		}
	}
	p.reportRoute(r.Route)
	var problem *routing.Problem
	if len(r.Missing) > 0 {
		problem = c.checkAsMoved(r.argv, r.Missing)
	} else if r.Unsupported == nil && c.awaitsTake(r.Route) {
		problem = c.check(r)
	}
	if inRedis && bothSides == nil {
		r.ifAccepted = problem
	} else {
		p.report(problem)
	}
	return nil
}

// awaitsTake reports whether Redis serves one of the names.
func (c *connection) awaitsTake(route *routing.Route) bool {
	inRedis := func(name string) bool { return c.table.SideOf(name) == move.Redis }
	return slices.ContainsFunc(route.Names, inRedis) || slices.ContainsFunc(route.Computed, inRedis)
}

func (p *Proxy) reportRoute(route *routing.Route) {
	if !slices.Contains(route.Missing, route.Unsupported) {
		p.report(route.Unsupported)
	}
	for _, problem := range route.Missing {
		p.report(problem)
	}
}

// check returns why a request would fail after a switch, or else has coordd try it out.
func (c *connection) check(r *request) *routing.Problem {
	if r.denied != "" {
		return &routing.Problem{Subject: "acl " + c.userName(), Text: fmt.Sprintf(
			"the Redis user %.40q needs '%s' with full access to the names of a request on %s",
			c.userName(), r.denied, r.table.Quote(r.Names[0]))}
	}
	if err := move.CheckCommand(r.Command, r.argv); err != nil {
		return &routing.Problem{Subject: r.Command, Text: err.Error()}
	}
	c.queueDryRun(r)
	if r.Command == "watch" {
		c.queueBareDryRun(words("UNWATCH"))
	}
	return nil
}

// checkAsMoved checks a command as if the missing prefixes had been added. Adding them hides their
// findings, and the command may not come again before the switch.
func (c *connection) checkAsMoved(argv [][]byte, missing []*routing.Problem) *routing.Problem {
	r := request{argv: argv, script: c.scriptOf(argv), table: c.table.With(missing)}
	// Invalid skips a command that coordd lacks, whose transaction has a finding already.
	input := routing.Request{Argv: argv, Script: r.script.analysis, Invalid: true}
	if r.Route = r.table.Route(input); r.Route == nil {
		return nil
	}
	if len(r.Missing) > 0 { // a script computes further names
		c.proxy.reportRoute(r.Route)
		r.table = r.table.With(r.Missing)
		r.Route = r.table.Route(input)
	}
	r.denied = c.denied(&r)
	return c.check(&r)
}

// observeTransaction is observe for EXEC. The commands on moved names have been observed already.
func (c *connection) observeTransaction(tx *transaction) {
	p, use := c.proxy, tx.moved
	whole := &routing.Route{Command: "multi", Names: use.Names}
	others := slices.Concat(tx.others.commands, c.watch.others.commands)
	for _, argv := range others {
		c.table.Mix(whole, argv)
	}
	if tx.copies.full() || tx.others.full() || c.watch.others.full() {
		whole.Unsupported = &routing.Problem{Subject: "multi", Text: fmt.Sprintf(
			"a transaction on %.60q is larger than coordd allows", use.Names[0])}
	}
	if tx.withOptions != "" {
		whole.Unsupported = &routing.Problem{Subject: tx.withOptions + " options", Text: fmt.Sprintf(
			"coordd does not support conditions or other options of %s, used in a transaction on %s",
			tx.withOptions, c.table.Quote(use.Names[0]))}
	}
	p.reportRoute(whole)
	use.Unsupported = cmp.Or(whole.Unsupported, use.Unsupported)
	for _, argv := range others {
		if s := c.scriptOf(argv); s.hash != "" {
			p.report(p.checkScript(s))
		}
		p.report(c.checkAsMoved(argv, whole.Missing))
	}
	if !c.mayRun("exec") {
		use.denied = "exec"
	}
	if use.Unsupported == nil && !c.awaitsTake(use.Route) {
		return
	}
	if !c.mayRun("discard") {
		p.lacksDiscard(c.userName())
	}
	c.queueBareDryRun(words("MULTI"))
	c.queueBareDryRun(words("EXEC"))
	for _, argv := range tx.copies.commands {
		if neutral[strings.ToLower(string(argv[0]))] {
			c.queueBareDryRun(argv)
		}
	}
}
