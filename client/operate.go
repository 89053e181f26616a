package client

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Force says how to end holds that are not one's own.
type Force struct {
	Reason string // why, for the log, the history and the holder; required
	ID     string // only the hold with this id; empty: every hold of the name
	// Now grants the lock to the next one at once. The holder may then believe for a while that it holds what another has, and only the token protects. Otherwise the next one
	// waits until the holder has acknowledged the loss or its deadline has passed.
	// A Redis key needs Now, because its holder cannot be told.
	Now bool
}

// Forced is what became of a forced unlock.
type Forced struct {
	Ended   int           // how many holds
	FreesIn time.Duration // until when the next one is granted at the latest; 0: at once
}

// ForceUnlock ends the holds of a lock, for operators. It is audited. All names of a multi-lock
// end together. If the lock is not held, it returns a [*LostError]. For a Redis key without
// [Force.Now], it returns a [*ServerError].
func (c *Client) ForceUnlock(ctx context.Context, name string, force Force) (Forced, error) {
	return c.forceUnlock(ctx, name, force)
}

// ForceUnlockIf is [Client.ForceUnlock] for the holders that [Client.Inspect] has reported with
// this fingerprint. If a holder has come or gone since, it ends nothing and returns a
// [*ConflictError]. It returns a [*ServerError] if the fingerprint is empty or malformed.
func (c *Client) ForceUnlockIf(
	ctx context.Context, name, fingerprint string, force Force,
) (Forced, error) {
	return c.forceUnlock(ctx, name, force, "FINGERPRINT", fingerprint)
}

func (c *Client) forceUnlock(
	ctx context.Context, name string, force Force, condition ...string,
) (Forced, error) {
	if force.Reason == "" {
		return Forced{}, errNoReason
	}
	words := append([]string{"LOCK.FORCE", name, "REASON", force.Reason}, condition...)
	if force.ID != "" {
		words = append(words, "WAITER", force.ID)
	}
	if force.Now {
		words = append(words, "NOW")
	}
	answer, _, err := c.request(ctx, c.once(), words...)
	if err != nil {
		return Forced{}, refusal(name, err)
	}
	f := wire.FieldsOf(answer)
	return Forced{Ended: f.Count("ended"), FreesIn: f.Until("until_ms", f.Number("now_ms"))}, nil
}

var errNoReason = errors.New(
	"a reason is required: it is recorded in the history and shown to the holder")

// SessionInfo is what the cluster knows of a session.
type SessionInfo struct {
	ID, Client           string
	TTL, Remaining       time.Duration
	EarlyEnd             time.Duration // see SessionOptions; 0: it did not agree
	Holds, Waits, Losses int           // how many
	Node                 bool          // it is a node's own
	Killed               string        // the reason, if an operator has ended it
	Metadata             string
	Held                 []SessionHold // at most 1000; only from SessionInfo
	Waiting              []SessionWait // at most 1000; only from SessionInfo
}

// SessionHold is one hold of a session.
type SessionHold struct {
	Name, ID, Owner string
	Mode            Mode
	Token           uint64
	Count, Permits  int
	Held            time.Duration
	Metadata        string
}

// SessionWait is one wait of a session.
type SessionWait struct {
	Name, ID, Owner string
	Mode            Mode
	Place           int
}

// Sessions lists sessions, page by page. An error ends the list.
func (c *Client) Sessions(ctx context.Context, options ListOptions) iter.Seq2[SessionInfo, error] {
	return pages(options, func(options ListOptions) (page []SessionInfo, cursor string, err error) {
		answer, err := c.query(ctx, options.words("SESSION.LIST")...)
		if err != nil {
			return nil, "", err
		}
		f := wire.FieldsOf(answer)
		for _, element := range f.List("sessions") {
			page = append(page, sessionInfoOf(element, f.Number("now_ms")))
		}
		return page, f.Text("cursor"), nil
	})
}

// SessionInfo tells all about a session. One that is unknown or has ended is a *ServerError with the code NOSESSION.
func (c *Client) SessionInfo(ctx context.Context, id string) (SessionInfo, error) {
	answer, err := c.query(ctx, "SESSION.INFO", id)
	if err != nil {
		return SessionInfo{}, err
	}
	return sessionInfoOf(answer, wire.FieldsOf(answer).Number("now_ms")), nil
}

// KillSession ends a session, for operators. It can be renewed no more and ends when its deadline comes; with now, at once, and then only the tokens protect. freesIn is how long its locks
// are still held.
func (c *Client) KillSession(ctx context.Context, id, reason string, now bool) (freesIn time.Duration, err error) {
	if reason == "" {
		return 0, errNoReason
	}
	words := []string{"SESSION.KILL", id, "REASON", reason}
	if now {
		words = append(words, "NOW")
	}
	answer, _, err := c.request(ctx, c.repeated().harmlessIfLate(), words...) // IDs are not reused
	if err != nil {
		return 0, err
	}
	f := wire.FieldsOf(answer)
	return f.Until("at_ms", f.Number("now_ms")), nil
}

func sessionInfoOf(answer wire.Value, nowMs int64) SessionInfo {
	f := wire.FieldsOf(answer)
	info := SessionInfo{
		ID: f.Text("session"), Client: f.Text("client"), TTL: f.Duration("ttl_ms"),
		Remaining: f.Duration("remaining_ms"), EarlyEnd: f.Duration("early_ms"),
		Holds: f.Count("holds_total"), Waits: f.Count("waits_total"), Losses: f.Count("losses_total"),
		Node: f.Flag("node"), Killed: f.Text("killed"), Metadata: f.Text("meta"),
	}
	for _, element := range f.List("holds") {
		h := wire.FieldsOf(element)
		info.Held = append(info.Held, SessionHold{
			Name: h.Text("name"), ID: h.Text("waiter"), Owner: h.Text("owner"),
			Mode: Mode(h.Text("mode")), Token: h.Token("token"), Count: h.Count("count"),
			Permits: h.Count("permits"), Held: h.Since("since_ms", nowMs), Metadata: h.Text("meta"),
		})
	}
	for _, element := range f.List("waits") {
		w := wire.FieldsOf(element)
		info.Waiting = append(info.Waiting, SessionWait{
			Name: w.Text("name"), ID: w.Text("waiter"), Owner: w.Text("owner"),
			Mode: Mode(w.Text("mode")), Place: w.Count("queued"),
		})
	}
	return info
}
