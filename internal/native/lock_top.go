package native

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// TopOrders are the values of LOCK.TOP's option BY.
var TopOrders = []string{"since", "deadline", "name", "kind", "queued", "conflicts", "contention"}

// TopKinds are the values of LOCK.TOP's option KIND.
var TopKinds = []string{
	"native", "exclusive", "shared", "semaphore", "multi",
	"redis", "string", "hash", "set", "zset", "list",
}

// kindFree is the kind of a name that is listed only because it had conflicts.
const kindFree = "free"

// topQuery is a parsed LOCK.TOP.
type topQuery struct {
	viewer          *Account
	by, kind, match string
	glob            func(pattern, name string) bool
	descending      bool
	contended       bool
	count           uint64
	after           *rank // nil for the first page
}

// rank is a row's place in the order. It is also the cursor.
type rank struct {
	first, second int64
	name          string
}

type topRow struct {
	fsm.NameSummary
	conflicts int64
	rank      rank
}

// parseTop parses LOCK.TOP.
func parseTop(r request) (Call, *command.Reply) {
	q := &topQuery{viewer: r.who.Account, by: TopOrders[0], count: DefaultCount, glob: fsm.Matches}
	var cursor string
	o := &options{command: "LOCK.TOP", left: r.argv[1:]}
	for o.more() {
		switch {
		case o.word("by", TopOrders, &q.by), o.word("kind", TopKinds, &q.kind),
			o.text("cursor", "a cursor", 2*command.MaxNameBytes, &cursor),
			o.number("count", 1, command.MaxListCount, &q.count),
			o.text("match", "a pattern", command.MaxPatternBytes, &q.match):
		case o.flag("desc"):
			q.descending = true
		case o.flag("utf8"):
			q.glob = fsm.MatchesUTF8
		case o.flag("contended"):
			q.contended = true
		default:
			o.unknown()
		}
	}
	if cursor != "" {
		q.after = new(rank)
		numbers, name, _ := strings.Cut(cursor, ":")
		if _, err := fmt.Sscanf(numbers, "%d,%d", &q.after.first, &q.after.second); err != nil {
			o.fail(errorf("LOCK.TOP: CURSOR must be the cursor of the previous page"))
		}
		q.after.name = name
	}
	return Call{Wait: task(q.run)}, o.problem()
}

// word takes an option whose value is one of some lower-case words.
func (o *options) word(name string, words []string, to *string) bool {
	return o.values(name, 1, func(values [][]byte) {
		if *to = strings.ToLower(string(values[0])); !slices.Contains(words, *to) {
			o.fail(errorf("%s: %s takes one of %s, not %q",
				o.command, strings.ToUpper(name), strings.Join(words, ", "), clipped(values[0])))
		}
	})
}

// run visits every name that may match, and keeps only those that can be on the page.
func (q *topQuery) run(ctx context.Context, s *Service) command.Reply {
	conflicts := map[string]int64{}
	reports := s.inspector.Gather(ctx, &inspection.Query{Conflicts: true})
	for i := range reports {
		for _, conflict := range reports[i].Conflicts {
			conflicts[string(conflict.Name)] += conflict.Count
		}
	}
	page := topPage{query: q}
	read, err := s.scanNames(ctx, q.match, func(name *fsm.NameSummary) {
		count := conflicts[name.Name]
		if count > 0 {
			delete(conflicts, name.Name)
		}
		page.offer(name, count)
	})
	if err != nil {
		return Refusal(err)
	}
	// A lock that is taken and released all the time may be free at this moment.
	for name, count := range conflicts {
		if q.contended {
			page.offer(&fsm.NameSummary{Name: name, Kind: kindFree}, count)
		}
	}
	page.trim()
	cursor := ""
	if page.remaining > len(page.rows) {
		last := page.rows[len(page.rows)-1].rank
		cursor = fmt.Sprintf("%d,%d:%s", last.first, last.second, last.name)
	}
	rows := make([]command.Reply, len(page.rows))
	lookup := originLookup{wantsClock: true}
	for i := range page.rows {
		rows[i] = page.rows[i].reply()
		if subject, held := page.rows[i].subject(); held {
			lookup.add(&rows[i], subject)
		}
	}
	lookup.complete(ctx, s, q.viewer, read)
	counts := s.node.Keyspaces()
	reply := command.Map(
		text("cursor"), text(cursor),
		text("now_ms"), command.Integer(int64(read.Now)),
		text("total"), command.Integer(int64(page.total)),
		text("queued"), command.Integer(int64(page.queued)),
		text("missing_nodes"), missingNodes(reports),
		text("locks"), command.Array(rows...),
		text("other_databases"), otherDatabases(func(i int) bool { return counts[i].Names > 0 }),
	)
	lookup.addUnixTimes(&reply, "locks")
	return reply
}

// scanNames is inspection.Node.Scan with the grant times of Redis keys filled in. Scans run one at
// a time, so that many consoles together use at most one processor.
func (s *Service) scanNames(
	ctx context.Context, pattern string, yield func(*fsm.NameSummary),
) (inspection.Moment, error) {
	select {
	case s.scanning <- struct{}{}:
		defer func() { <-s.scanning }()
	case <-ctx.Done():
		return inspection.Moment{}, errStopping()
	}
	var grantTime inspection.GrantTimes
	return s.inspector.Scan(ctx, pattern, func(name *fsm.NameSummary) {
		if grantTime == nil { // not before the scan, which may wait for further grants
			grantTime = s.recorder.GrantTimes()
		}
		if !name.Native {
			name.Since, _ = grantTime(name.Token)
		}
		yield(name)
	})
}

// topPage selects the first rows of an order from a stream of names.
type topPage struct {
	query         *topQuery
	rows          []topRow
	bound         *rank // no later row can be on the page; nil until the page has been full
	total, queued int   // names that match, and their waiters
	remaining     int   // names that match and follow the cursor
}

func (p *topPage) offer(name *fsm.NameSummary, conflicts int64) {
	q := p.query
	if !q.matches(name, conflicts) {
		return
	}
	p.total, p.queued = p.total+1, p.queued+name.Queued
	place := q.rankOf(name, conflicts)
	if q.after != nil && q.compare(place, *q.after) <= 0 {
		return
	}
	p.remaining++
	if p.bound != nil && q.compare(place, *p.bound) > 0 {
		return
	}
	p.rows = append(p.rows, topRow{*name, conflicts, place})
	if len(p.rows) >= 2*int(q.count) {
		p.trim()
	}
}

func (p *topPage) trim() {
	slices.SortFunc(p.rows, func(a, b topRow) int { return p.query.compare(a.rank, b.rank) })
	if count := int(p.query.count); len(p.rows) >= count {
		bound := p.rows[count-1].rank
		p.rows, p.bound = p.rows[:count], &bound
	}
}

func (q *topQuery) matches(name *fsm.NameSummary, conflicts int64) bool {
	switch {
	case q.contended && conflicts == 0 && name.Queued == 0:
		return false
	case q.kind == "" || q.kind == name.Kind:
	case q.kind == "native" && name.Native:
	case q.kind == "redis" && !name.Native && name.Kind != kindFree:
	default:
		return false
	}
	return (q.match == "" || q.glob(q.match, name.Name)) &&
		(q.viewer.UsesAll() || q.viewer.Uses(name.Name))
}

func (q *topQuery) rankOf(name *fsm.NameSummary, conflicts int64) rank {
	r := rank{name: name.Name}
	switch q.by {
	case "since":
		// A key whose time is unknown is older than all that are known. Tokens order those.
		r.first, r.second = int64(name.Since), int64(name.Token)
		if name.Holders == 0 {
			r.first = math.MaxInt64
		}
	case "deadline":
		r.first = cmp.Or(int64(name.Deadline), math.MaxInt64)
	case "kind":
		r.first = int64(slices.Index(TopKinds, name.Kind))
	case "queued":
		r.first = int64(name.Queued)
	case "conflicts":
		r.first = conflicts
	case "contention":
		r.first = conflicts + int64(name.Queued)
	}
	return r
}

// compare orders ties by ascending name, also in a descending order.
func (q *topQuery) compare(a, b rank) int {
	order := cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.second, b.second))
	if q.by == "name" {
		order = strings.Compare(a.name, b.name)
	}
	switch {
	case order == 0:
		return strings.Compare(a.name, b.name)
	case q.descending:
		return -order
	}
	return order
}

func (r *topRow) subject() (subject inspection.Subject, held bool) {
	if r.Native {
		return inspection.Subject{ID: cmp.Or(r.Session, r.Hold)}, !r.Hold.IsZero()
	}
	return inspection.Subject{Key: []byte(r.Name), Token: r.Token}, r.Kind != kindFree
}

func (r *topRow) reply() command.Reply {
	holder, holders, session := r.Value, r.Holders, ""
	if r.Native {
		holder = []byte(r.Client)
	}
	if !r.Session.IsZero() {
		session = r.Session.String()
	}
	if members := r.Members(2); len(members) > 0 {
		// Redisson's read-write lock has a field "mode" beside those of its holders.
		if r.Kind == "hash" && len(members) == 2 && r.HasMember("mode") {
			members = slices.DeleteFunc(members, func(member string) bool { return member == "mode" })
			holders--
		}
		holder = []byte(members[0])
	}
	return command.Map(
		text("name"), text(r.Name),
		text("kind"), text(r.Kind),
		text("token"), command.Integer(int64(r.Token)),
		text("since_ms"), command.Integer(int64(r.Since)),
		text("deadline_ms"), command.Integer(int64(r.Deadline)),
		text("queued"), command.Integer(int64(r.Queued)),
		text("conflicts"), command.Integer(r.conflicts),
		text("holders_total"), command.Integer(int64(holders)),
		text("holder"), shown(holder),
		text("session"), text(session),
		text("owner"), text(r.Owner),
	)
}
