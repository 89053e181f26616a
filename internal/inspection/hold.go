package inspection

import (
	"bytes"
	"cmp"
	"slices"
	"unsafe"

	"github.com/coordd/coordd/fsm/command"
)

const (
	// MaxHolderBytes is how much of a lock's value, member or owner is kept.
	MaxHolderBytes = 128
	// MaxSuccessors is how many successors an overrun lists.
	MaxSuccessors = 4
)

// Hold is one holder's time with a lock. Texts are bytes, because JSON strings must be UTF-8.
type Hold struct {
	Token command.Token `json:"token"`
	// Holder is the value or member of a Redis lock, or the client name of a native hold's session.
	Holder  []byte            `json:"holder,omitempty"`
	Owner   []byte            `json:"owner,omitempty"` // of a native hold
	ID      command.WaiterID  `json:"id,omitzero"`     // zero for a Redis lock
	Session command.SessionID `json:"session,omitzero"`
	Since   command.Instant   `json:"since"`
	Ended   command.Instant   `json:"ended,omitempty"` // 0 if no end has been seen
	TTLMs   int64             `json:"ttl,omitempty"`   // at the last renewal; 0 for none
	Reason  string            `json:"reason,omitempty"`
	Client  *Client           `json:"client,omitempty"`
	// LateClient means that Client sent the late request, and the acquiring connection is unknown.
	LateClient bool   `json:"late_client,omitempty"`
	NodeID     string `json:"-"` // the member that knew Client; MergeHolds sets it
	// Adopted means that the hold is older than the records. Since is when it was first seen, and
	// TTLMs is 0 until it is renewed.
	Adopted bool `json:"adopted,omitempty"`
	// Unchecked means that a plain DEL released the lock after another attempt had been refused. If
	// connections are pooled, the task that was refused may have sent it.
	Unchecked bool `json:"unchecked,omitempty"`
}

// Same reports whether both describe one hold.
func (h *Hold) Same(other *Hold) bool {
	return h.Token == other.Token && h.ID == other.ID &&
		(!h.ID.IsZero() || bytes.Equal(h.Holder, other.Holder))
}

func (h *Hold) clone() Hold {
	clone := *h
	clone.Holder, clone.Owner = bytes.Clone(h.Holder), bytes.Clone(h.Owner)
	return clone
}

// heapBytes estimates what the hold refers to. It counts a shared client in full.
func (h *Hold) heapBytes() int { return cap(h.Holder) + cap(h.Owner) + h.Client.heapBytes() }

func (c *Client) heapBytes() int {
	if c == nil {
		return 0
	}
	return int(unsafe.Sizeof(*c)) + len(c.Name) + len(c.Library) + len(c.User) + len(c.Address)
}

// PastHold is a hold that has ended, with the operator who ended it, if any.
type PastHold struct {
	Hold
	Actor string `json:"actor,omitempty"`
	Why   string `json:"why,omitempty"`
	Run   Run    `json:"run,omitzero"`
}

// Action is what a holder did after its lock had expired.
type Action string

// The actions.
const (
	LateRenewal Action = "renew"
	LateRelease Action = "release"
	LateDelete  Action = "delete" // with a plain DEL, which removed the lock of a successor
)

// Overrun is a hold whose holder acted on the lock after it had expired.
type Overrun struct {
	Database uint8  `json:"database,omitempty"`
	Name     []byte `json:"name"`
	Hold     Hold   `json:"hold"`
	// Action and At describe the last late request.
	Action Action          `json:"action"`
	At     command.Instant `json:"at"`
	// FirstAt is the time of the first late request. Renews means that the holder renewed the lock,
	// or tried to.
	FirstAt command.Instant `json:"first_at,omitempty"`
	Renews  bool            `json:"renews,omitempty"`
	// Successors are holds that began between the expiry and At, oldest first. After a LateDelete,
	// the last one is the hold that was deleted.
	Successors     []Hold `json:"successors,omitempty"`
	SuccessorCount int    `json:"successor_count,omitempty"`
	// Chained means that the deleted successor sent its own DEL only after a further grant.
	Chained bool `json:"chained,omitempty"`
}

// LateMs returns the time from the expiry to the last late request.
func (o *Overrun) LateMs() int64 { return int64(o.At - o.Hold.Ended) }

// neededMs returns the TTL that would have lasted until the holder's next request.
func (o *Overrun) neededMs() int64 {
	return o.Hold.TTLMs + int64(cmp.Or(o.FirstAt, o.At)-o.Hold.Ended)
}

func (o *Overrun) same(other *Overrun) bool {
	return o.Hold.Same(&other.Hold) && o.Database == other.Database && bytes.Equal(o.Name, other.Name)
}

// clone omits the successors that came after the last late request.
func (o *Overrun) clone() Overrun {
	clone := *o
	clone.Name, clone.Hold = bytes.Clone(o.Name), o.Hold.clone()
	clone.Successors = slices.Clone(o.Successors[:min(len(o.Successors), o.SuccessorCount)])
	return clone
}

func clip[T string | []byte](text T, limit int) T { return text[:min(len(text), limit)] }
