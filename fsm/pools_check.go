package fsm

import (
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// checkPartition answers a check of the fence POOL/NUMBER. ok is false if no such partition exists,
// or if the token is newer than its last grant.
//
// Locks and pools have separate names, so if a lock with the token lockToken has that name too,
// only the partition's current token is answered here.
func (v *view) checkPartition(
	one command.Check, lockToken command.Token,
) (_ command.Reply, ok bool) {
	slash := strings.LastIndexByte(one.Name, '/')
	if !v.s.atLeast(versions.Jobs) || slash < 0 || !one.Hold.Waiter.IsZero() {
		return command.Reply{}, false
	}
	pool, number := one.Name[:slash], one.Name[slash+1:]
	partition, err := strconv.ParseUint(number, 10, 32)
	if err != nil || strconv.FormatUint(partition, 10) != number {
		return command.Reply{}, false
	}
	if record, _ := v.s.pools.Get(pool); partition >= uint64(record.partitions) {
		return command.Reply{}, false
	}
	var current nameRecord
	var mode string
	var remaining int64
	part := v.s.partOf(pool, int(partition))
	if one.Hold.Token > part.token { // not the partition's; it may be that of a released lock
		return command.Reply{}, false
	}
	if w, owned := v.s.workers.Get(workerKey{pool, part.owner}); owned && v.s.alive(w.session) {
		session, _ := v.s.sessions.Get(w.session)
		v.passed(session.deadline)
		current.token, mode = part.token, command.Exclusive.String()
		if part.token == one.Hold.Token {
			remaining = max(1, int64(session.deadline-v.clock))
		}
	}
	if remaining == 0 && lockToken != 0 {
		return command.Reply{}, false
	}
	return v.checkReply(one, current, mode, remaining > 0, remaining), true
}
