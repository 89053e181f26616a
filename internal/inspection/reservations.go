package inspection

import (
	"bytes"
	"cmp"
	"slices"
	"unsafe"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// maxReservationBytes limits the ended reservations of all names, and so those in a report.
const maxReservationBytes = 256 << 10

// EndedReservation is a forced unlock that freed a lock which was still reserved after its hold had
// ended. The hold itself keeps the reason for which it ended.
type EndedReservation struct {
	Name  []byte          `json:"name"`
	Index uint64          `json:"index"` // of the log entry
	At    command.Instant `json:"at"`
	Actor string          `json:"actor,omitempty"`
	Why   string          `json:"why,omitempty"`
}

func (r *EndedReservation) size() int {
	return int(unsafe.Sizeof(*r)) + len(r.Name) + len(r.Actor) + len(r.Why)
}

// reservations are the newest ended reservations, oldest first.
type reservations struct {
	list  []EndedReservation
	bytes int
}

func (s *reservations) add(ended EndedReservation) {
	s.list, s.bytes = append(s.list, ended), s.bytes+ended.size()
	for s.bytes > maxReservationBytes {
		s.bytes -= s.list[0].size()
		s.list[0], s.list = EndedReservation{}, s.list[1:]
	}
}

// of returns those of the query's lock. Only database 0 has native locks.
func (s *reservations) of(query *HoldQuery) (found []EndedReservation) {
	for _, ended := range s.list {
		if query.Database == 0 && bytes.Equal(ended.Name, query.Name) {
			found = append(found, ended)
		}
	}
	return found
}

// reservationEnded keeps one record for all the readers or permits that an entry ends.
func (h *Holds) reservationEnded(step *fsm.TraceStep) {
	for _, earlier := range slices.Backward(h.reservations.list) {
		if earlier.Index != h.entry.Index {
			break
		}
		if string(earlier.Name) == step.Name.Key {
			return
		}
	}
	actor, why := h.request.operator()
	h.reservations.add(EndedReservation{
		Name: []byte(step.Name.Key), Index: h.entry.Index, At: h.now,
		Actor: clip(actor, maxTextBytes), Why: clip(why, maxWhyBytes),
	})
}

// newestReservations sorts the ended reservations of one lock, newest first, and keeps up to count
// different ones that are not older than from.
func newestReservations(
	all []EndedReservation, from command.Instant, count int,
) []EndedReservation {
	all = slices.DeleteFunc(all, func(r EndedReservation) bool { return r.At < from })
	slices.SortFunc(all, func(a, b EndedReservation) int { return cmp.Compare(b.Index, a.Index) })
	all = slices.CompactFunc(all, func(a, b EndedReservation) bool { return a.Index == b.Index })
	return all[:min(len(all), count)]
}
