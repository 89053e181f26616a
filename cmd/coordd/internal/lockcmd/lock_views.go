package lockcmd

import (
	"fmt"
	"strconv"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
)

// The views are what --json writes: an interface for programs. Tokens are strings of digits, since many programs read numbers as doubles, and times are whole
// milliseconds.

// lockView is a name with what is known of it.
type lockView struct {
	Name          string       `json:"name"`
	State         string       `json:"state"`
	Mode          client.Mode  `json:"mode,omitempty"`
	Token         string       `json:"token"`
	RemainingMs   int64        `json:"remaining_ms"`
	Reserved      string       `json:"reserved,omitempty"`
	ReservedForMs int64        `json:"reserved_for_ms,omitempty"`
	WaitsFor      string       `json:"waits_for,omitempty"`
	Limit         int          `json:"limit,omitempty"`
	Used          int          `json:"used,omitempty"`
	Queued        int          `json:"queued"`
	Holder        string       `json:"holder,omitempty"`
	HoldersTotal  int          `json:"holders_total"`
	Holders       []holderView `json:"holders,omitempty"`
	Waiters       []waiterView `json:"waiters,omitempty"`
}

// partyView is who holds, held or waits.
type partyView struct {
	Session  string      `json:"session"`
	Owner    string      `json:"owner,omitempty"`
	Client   string      `json:"client,omitempty"`
	Hold     string      `json:"hold"`
	Mode     client.Mode `json:"mode"`
	Permits  int         `json:"permits,omitempty"`
	Metadata string      `json:"metadata,omitempty"`
}

type holderView struct {
	partyView
	Token       string `json:"token"`
	Count       int    `json:"count"`
	HeldMs      int64  `json:"held_ms"`
	WaitedMs    int64  `json:"waited_ms"`
	RemainingMs int64  `json:"remaining_ms"`
	MaxHoldMs   int64  `json:"max_hold_ms,omitempty"`
	Kept        string `json:"kept,omitempty"`

	Origin *originView `json:"origin,omitempty"`
}

type waiterView struct {
	partyView
	Place     int   `json:"place"`
	WaitingMs int64 `json:"waiting_ms"`

	Origin *originView `json:"origin,omitempty"`
}

type pastHolderView struct {
	partyView
	Token    string `json:"token"`
	WaitedMs int64  `json:"waited_ms"`
	HeldMs   int64  `json:"held_ms"`
	Ended    string `json:"ended"`
	Actor    string `json:"actor,omitempty"`
	Why      string `json:"why,omitempty"`

	BeganAt      moment `json:"began_at,omitempty"`
	EndedAt      moment `json:"ended_at,omitempty"`
	BeganEarlier bool   `json:"began_earlier,omitempty"`
	Unchecked    bool   `json:"unchecked,omitempty"`

	AgoMs   int64        `json:"ago_ms,omitempty"`
	Value   string       `json:"value,omitempty"`
	TTLMs   int64        `json:"ttl_ms,omitempty"`
	Origin  *originView  `json:"origin,omitempty"`
	Overrun *overrunView `json:"overrun,omitempty"`

	// These are set for the run of a job.
	Outcome  string `json:"outcome,omitempty"`
	Tick     string `json:"tick,omitempty"`
	PeriodMs int64  `json:"period_ms,omitempty"`
}

func viewOfLock(info client.LockInfo) lockView {
	view := lockView{
		Name: info.Name, State: info.State, Mode: info.Mode, Token: tokenText(info.Token), RemainingMs: info.Remaining.Milliseconds(), Reserved: info.Reserved,
		ReservedForMs: info.ReservedFor.Milliseconds(), Limit: info.Limit, Used: info.Used, Queued: info.Queued, Holder: info.Holder, HoldersTotal: info.HoldersAll,
		WaitsFor: info.WaitsFor,
	}
	for _, h := range info.Holders {
		view.Holders = append(view.Holders, holderView{
			partyView: partyView{h.Session, h.Owner, h.Client, h.ID, h.Mode, h.Permits, h.Metadata}, Token: tokenText(h.Token), Count: h.Count,
			HeldMs: h.Held.Milliseconds(), WaitedMs: h.Waited.Milliseconds(), RemainingMs: h.Remaining.Milliseconds(), MaxHoldMs: h.MaxHold.Milliseconds(), Kept: h.Kept,
		})
	}
	for _, w := range info.Waiters {
		view.Waiters = append(view.Waiters, viewOfWaiter(w))
	}
	return view
}

func viewOfWaiter(w client.Waiter) waiterView {
	party := partyView{w.Session, w.Owner, w.Client, w.ID, w.Mode, w.Permits, w.Metadata}
	return waiterView{partyView: party, Place: w.Place, WaitingMs: w.Waiting.Milliseconds()}
}

func tokenText(token uint64) string { return strconv.FormatUint(token, 10) }

// tokenCell shows no token as a dash.
func tokenCell(token uint64) table.Cell {
	if token == 0 {
		return table.Plain("")
	}
	return table.Plain(tokenText(token))
}

// partyCell names somebody in as few words as tell who it is: the process' own name, or else its session.
func partyCell(clientName, session string) table.Cell {
	switch {
	case clientName != "":
		return table.Text(clientName)
	case session != "":
		return table.Plain("session " + session)
	}
	return table.Plain("(no session)")
}

// stateCell is a lock's state, with the reason of a reservation.
func stateCell(info client.LockInfo) table.Cell {
	if info.Reserved != "" {
		return table.Bad("reserved (" + info.Reserved + ")")
	}
	if info.State == "held" {
		return table.Good(info.State)
	}
	return table.Plain(info.State)
}

// leftCell is how long a lock is taken without a renewal.
func leftCell(info client.LockInfo) table.Cell {
	if info.ReservedFor > 0 {
		return table.Plain(table.Span(info.ReservedFor))
	}
	return table.SpanCell(info.Remaining)
}

// modeCell shows how many permits of a semaphore are in use.
func modeCell(info client.LockInfo) table.Cell {
	if info.Mode == client.ModeSemaphore {
		return table.Plain(fmt.Sprintf("%s %d/%d", info.Mode, info.Used, info.Limit))
	}
	return table.Plain(string(info.Mode))
}
