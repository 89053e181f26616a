package native

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

// Demand is what a request may add to its user's usage.
type Demand struct{ Connections, Sessions, Locks, Waiters, Requests int }

// tally holds one count per resource.
type tally [5]int

// Indexes into a tally.
const (
	connections = iota
	sessions
	locks
	waiters
	requests
)

// RequestsQuota is the name of the request rate quota.
const RequestsQuota = "requests"

// quotaNames are the resource names in users files, metrics and errors.
var quotaNames = [...]string{"connections", "sessions", "locks", "waiters", RequestsQuota}

func (d Demand) tally() tally {
	return tally{d.Connections, d.Sessions, d.Locks, d.Waiters, d.Requests}
}

// usage is a user's resource usage on this node. It survives a reload of the users.
type usage struct {
	name   string
	ledger *ledger
	quota  atomic.Pointer[tally] // nil: none

	// ledger.mu guards the following fields.
	used        tally
	pending     tally     // admitted, outcome not yet known
	nextRequest time.Time // state of the rate limiter
	// answered counts the keys that answered Redis requests may have created, and applied those of
	// them whose requests this node is known to have applied.
	answered, applied int64
}

// Ticket reserves quota for a request until its outcome is known. A nil ticket reserves nothing.
type Ticket struct {
	owner  *usage
	demand tally
}

// End releases the reservation. It is idempotent.
func (t *Ticket) End() {
	if t == nil {
		return
	}
	l := t.owner.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end(t)
}

// QuotaTimeout is how long a request waits for its user to get below a quota. A follower learns of
// a release slightly later than the client that sent it.
const QuotaTimeout = 250 * time.Millisecond

// quotaPollInterval is how often such a request retries.
const quotaPollInterval = 5 * time.Millisecond

// HasQuota reports whether Admit may refuse anything.
func (a *Account) HasQuota() bool { return a.usage != nil && a.usage.quota.Load() != nil }

// Admit reserves quota for a request, or returns an error reply if it would exceed a limit. The
// caller must end the ticket. Near the quota of locks, it waits up to QuotaTimeout for the node
// to catch up, but no longer, because the request may be a renewal.
func (a *Account) Admit(demand Demand) (*Ticket, *command.Reply) {
	return a.admit(demand, func(sync func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(context.Background(), QuotaTimeout)
		defer cancel()
		return sync(ctx)
	})
}

// syncRunner calls ledger.sync with the context that suits a request.
type syncRunner func(sync func(context.Context) error) error

func (a *Account) admit(demand Demand, run syncRunner) (*Ticket, *command.Reply) {
	if !a.HasQuota() || demand == (Demand{}) {
		return nil, nil
	}
	return a.usage.admit(demand.tally(), run)
}

// AdmitSoon is like Admit, but retries for QuotaTimeout or until ctx ends. It waits for the node
// to catch up for as long as a read would, which outlasts an election.
func (a *Account) AdmitSoon(ctx context.Context, demand Demand) (*Ticket, *command.Reply) {
	retries, cancel := context.WithTimeout(ctx, QuotaTimeout)
	defer cancel()
	run := func(sync func(context.Context) error) error { return sync(ctx) }
	for {
		ticket, refusal := a.admit(demand, run)
		if refusal == nil || !syncutil.Sleep(retries, quotaPollInterval) {
			return ticket, refusal
		}
	}
}

// admit checks and reserves atomically, so that concurrent requests cannot exceed a limit together.
func (u *usage) admit(demand tally, run syncRunner) (*Ticket, *command.Reply) {
	quota := u.quota.Load()
	if quota == nil {
		return nil, nil
	}
	u.ledger.mu.Lock()
	defer u.ledger.mu.Unlock()
	if refusal := u.awaitApplied(demand[locks], quota[locks], run); refusal != nil {
		return nil, refusal
	}
	for kind, limit := range quota {
		if kind != requests && limit > 0 && demand[kind] > 0 &&
			u.used[kind]+u.pending[kind]+demand[kind] > limit {
			return nil, u.refuse(kind, limit)
		}
	}
	if limit := quota[requests]; limit > 0 && demand[requests] > 0 && !u.allowRequest(limit) {
		return nil, u.refuse(requests, limit)
	}
	demand[requests] = 0
	if demand == (tally{}) {
		return nil, nil
	}
	u.ledger.begin(u, demand)
	return &Ticket{u, demand}, nil
}

// allowRequest is a token bucket with a rate of limit per second and a burst of limit.
func (u *usage) allowRequest(limit int) bool {
	now := time.Now()
	nextRequest := u.nextRequest
	if earliest := now.Add(-time.Second); nextRequest.Before(earliest) {
		nextRequest = earliest
	}
	if nextRequest = nextRequest.Add(time.Second / time.Duration(limit)); nextRequest.After(now) {
		return false
	}
	u.nextRequest = nextRequest
	return true
}

func (u *usage) refuse(kind, limit int) *command.Reply {
	text := fmt.Sprintf("the user %s has %d %s at this node, which is its quota", u.name, limit,
		quotaNames[kind])
	if kind == requests {
		text = fmt.Sprintf("the user %s may send %d requests a second to this node", u.name, limit)
	}
	refusal := command.Errorf(command.CodeQuota, "%s; nothing was done", text).
		With(new(command.Details).Text("quota", quotaNames[kind]).Number("limit", int64(limit)))
	return &refusal
}

// RefuseQuota counts a request that a quota refused, logs at most one per minute, and returns
// refusal.
func (s *Service) RefuseQuota(who *Account, refusal command.Reply) command.Reply {
	s.overQuota.Add(1)
	now := time.Now().Unix()
	if logged := s.overQuotaLogged.Load(); now-logged >= 60 &&
		s.overQuotaLogged.CompareAndSwap(logged, now) {
		message, _ := wire.SplitDetails(refusal.Text)
		s.logger.Warn("a user is at a quota", "user", who.Name, "refusal", string(message))
	}
	return refusal
}

// OverQuota returns the number of requests refused by a quota.
func (s *Service) OverQuota() int64 { return s.overQuota.Load() }

// Used is a user's usage of one resource that has a quota.
type Used struct {
	User, What  string
	Have, Limit int
}

// String formats the usage for display.
func (u Used) String() string {
	if u.What == RequestsQuota {
		return fmt.Sprintf("%d requests a second", u.Limit)
	}
	return fmt.Sprintf("%d of %d %s", u.Have, u.Limit, u.What)
}

// Usage returns the usage of all quotas on this node. For requests, only the limit is set.
func (s *Service) Usage() (all []Used) {
	for _, account := range s.Accounts() {
		all = append(all, account.Usage()...)
	}
	return all
}

// Usage returns the usage of the account's quotas.
func (a *Account) Usage() (all []Used) {
	if a == nil || !a.HasQuota() {
		return nil
	}
	a.usage.ledger.mu.Lock()
	defer a.usage.ledger.mu.Unlock()
	for kind, limit := range a.usage.quota.Load() {
		if limit > 0 {
			all = append(all, Used{a.Name, quotaNames[kind], a.usage.used[kind], limit})
		}
	}
	return all
}
