package client

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Election is a lock whose holder leads and says something of itself that others read. It shares its name with the lock of that name.
type Election struct {
	client *Client
	name   string
}

// Election makes a handle; nothing is asked of the cluster yet.
func (c *Client) Election(name string) *Election { return &Election{client: c, name: name} }

// Campaign waits until the session leads, first come, first served, as [Session.Lock] waits. The value is what others read of the leader; at most 1024 bytes. [Owner] names the candidate, for
// [Leadership.Transfer].
func (e *Election) Campaign(ctx context.Context, session *Session, value string, options ...LockOption) (*Leadership, error) {
	a := newAcquisition("ELECTION.CAMPAIGN", ModeExclusive, optionsOf(options), []string{e.name})
	a.value = value
	held, err := session.wait(ctx, a)
	if err != nil {
		return nil, err
	}
	return &Leadership{Held: held}, nil
}

// Leader is who leads, at one moment. The zero value says that nobody does.
type Leader struct {
	Candidate  string // the leader's owner id, or its session when it has none; empty: there is no leader
	Value      string
	Token      uint64
	ID         string // of the hold
	Session    string
	Client     string
	Candidates int           // how many wait
	Reserved   time.Duration // how long nobody can become leader yet, when there is none
}

// Vacant reports that nobody leads.
func (l Leader) Vacant() bool { return l.Candidate == "" }

// Leader tells who leads at this moment. Nobody is no error: see [Leader.Vacant].
func (e *Election) Leader(ctx context.Context) (Leader, error) {
	answer, err := e.client.query(ctx, "ELECTION.LEADER", e.name)
	if err != nil {
		return Leader{}, refusal(e.name, err)
	}
	f := wire.FieldsOf(answer)
	return Leader{Candidate: f.Text("leader"), Value: f.Text("value"), Token: f.Token("token"),
		ID: f.Text("waiter"), Session: f.Text("session"), Client: f.Text("client"),
		Candidates: f.Count("candidates"), Reserved: f.Until("until_ms", f.Number("now_ms"))}, nil
}

// Candidates tells who waits to lead, in order.
func (e *Election) Candidates(ctx context.Context) ([]Waiter, error) {
	answer, err := e.client.query(ctx, "ELECTION.CANDIDATES", e.name)
	if err != nil {
		return nil, refusal(e.name, err)
	}
	return waitersOf(answer.Elements, 0), nil
}

// Observe yields who leads, or that nobody does, at once and then after each change, until the context ends. Each is read from the cluster after the change, so it is never older than the one
// before; changes that follow each other quickly may come as one.
//
// It outlasts temporary refusals and, after its first result, also outages, gaps and restores, by
// reading the leader again.
func (e *Election) Observe(ctx context.Context) iter.Seq2[Leader, error] {
	return func(yield func(Leader, error) bool) {
		var last Leader
		started := false
		for attempt := 1; ; attempt++ {
			err := e.follow(ctx, func(leader Leader) bool {
				same := started && leader.Token == last.Token && leader.Value == last.Value &&
					leader.Candidate == last.Candidate
				last, started = leader, true
				return same || yield(leader, nil)
			})
			if err == nil {
				return
			}
			_, gap := errors.AsType[*GapError](err)
			passes := isTemporaryRefusal(err) || started && isUnreachable(err)
			if gap || passes && e.client.ctx.Err() == nil {
				err = pause(ctx, attempt)
			}
			if err != nil {
				yield(Leader{}, err)
				return
			}
		}
	}
}

// follow reads the leader now and after each change. It returns nil when yield returns false.
func (e *Election) follow(ctx context.Context, yield func(Leader) bool) error {
	page, err := e.client.LocksPage(ctx, ListOptions{Match: "coordd:", Count: 1}) // for its position
	if err != nil {
		return err
	}
	if leader, err := e.Leader(ctx); err != nil || !yield(leader) {
		return err
	}
	options := WatchOptions{From: page.Position, Names: []string{e.name}}
	for event, err := range e.client.Watch(ctx, options) {
		if err != nil {
			return err
		}
		switch event.Type {
		case "began", "vacant", "described", "ended":
			if leader, err := e.Leader(ctx); err != nil || !yield(leader) {
				return err
			}
		}
	}
	return nil
}

// Leadership is the hold of a leader. Its context ends when it leads no more; [Held.Release] resigns.
type Leadership struct{ *Held }

// Proclaim changes what others read of the leader.
func (l *Leadership) Proclaim(ctx context.Context, value string) error {
	s := l.hold.session
	words := append([]string{"ELECTION.PROCLAIM", l.Name(), l.ID(), "VALUE", value}, l.asOwner()...)
	if err := s.requestOnce(ctx, s.client.repeated(), words...); err != nil {
		return refusal(l.Name(), err)
	}
	return nil
}

// Resign gives the leadership up to whoever is next. It is [Held.Release].
func (l *Leadership) Resign(ctx context.Context) error { return l.Release(ctx) }

// ErrNoCandidate says that nobody of that name waits to lead.
var ErrNoCandidate = errors.New("no candidate with that name is waiting")

// Transfer hands the leadership to a candidate out of turn: to the one with that id or, failing that, the first of that name. Stop the work of a leader before: the context ends before the
// cluster is asked. When nobody of that name waits the error is ErrNoCandidate and the leader leads on, unless the candidate went away in that very moment: then the leadership is resigned.
//
// From the moment at which the leadership's context ends, Transfer ignores the cancellation of ctx,
// which may be derived from it, as in [Election.Run]. It then takes until the deadline of ctx at
// most, or twice [Options.AttemptTimeout] if that is earlier, and resigns if it fails.
func (l *Leadership) Transfer(ctx context.Context, candidate string) error {
	s := l.hold.session
	waiting, err := s.client.Election(l.Name()).Candidates(ctx)
	if err != nil {
		return err
	}
	matches := func(one Waiter) bool { return one.ID == candidate || one.Owner == candidate }
	if !slices.ContainsFunc(waiting, matches) {
		return ErrNoCandidate
	}
	deadline := time.Now().Add(2 * s.client.options.AttemptTimeout) // one node may be hung
	if own, limited := ctx.Deadline(); limited && own.Before(deadline) {
		deadline = own
	}
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	defer cancel()
	err = l.sendTransfer(ctx, candidate)
	released := l.free(ctx) // of what is over by now, or could not be handed over
	switch {
	case hasCode(err, "NOCANDIDATE"):
		return ErrNoCandidate
	case err != nil:
		return refusal(l.Name(), err)
	}
	return released
}

// sendTransfer ends the leadership's context and names the successor. Other goroutines may react to
// the context by resigning, so they are held back until the cluster has answered.
func (l *Leadership) sendTransfer(ctx context.Context, candidate string) error {
	s, sent := l.hold.session, make(chan struct{})
	for !l.hold.transfer.CompareAndSwap(nil, &sent) {
		l.hold.awaitTransfer()
	}
	defer close(sent)
	defer l.hold.transfer.Store(nil)
	l.hold.end(ErrReleased) // a transfer ends every handle of a reentrant hold
	words := append([]string{"ELECTION.TRANSFER", l.Name(), l.ID(), "TO", candidate}, l.asOwner()...)
	return s.requestOnce(ctx, persistent.in(s), words...)
}

// awaitTransfer waits for a transfer that is being sent.
func (h *hold) awaitTransfer() {
	if sent := h.transfer.Load(); sent != nil {
		<-*sent
	}
}

func (l *Leadership) asOwner() []string {
	s := l.hold.session
	return []string{"SESSION", s.id, s.secret, "OWNER", l.hold.owner}
}
