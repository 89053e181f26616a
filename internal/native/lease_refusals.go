package native

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// A limit that refuses a renewal or a release can cost a lock, and most lock libraries do not
// notify the holder. So every request that a limit refuses is reported if one of its keys has a
// TTL. The keys are looked up in the background, which delays no request.

// The groups of limits, as the log and the metric name them.
const (
	limitMemory = "memory"
	limitQuota  = "quota"
	limitWork   = "work"
	limitSize   = "size"
)

const (
	// maxPendingRefusalBytes bounds the memory of refusals that wait for their lookup. When clients
	// are refused faster than keys are read, the surplus is not reported.
	maxPendingRefusalBytes = 1 << 20
	pendingKeyBytes        = 64 // overhead per key, in addition to its name
	keysPerLookup          = 512
	maxLoggedRefusalBytes  = 300 // a script's error can have any length
)

// leaseRefusals are the refusals of requests that touch keys with a time to live.
type leaseRefusals struct {
	mu      sync.Mutex
	pending []*refusedRequest
	bytes   int  // of pending
	running bool // lookUpRefusals is running
	limits  map[string]refusalCount
}

type refusalCount struct {
	total, unlogged int64
	logged          time.Time
}

type refusedRequest struct {
	limit, text           string
	command, user, client string
	keys                  []command.Name
}

// limitOf returns the group of the limit that caused an error reply, or "" if there is none. It
// matches the text, because an error loses its code in a script or an aborted transaction.
func limitOf(reply command.Reply) string {
	text := bytes.TrimPrefix(reply.Text, []byte("EXECABORT Transaction discarded because of: "))
	code, sentence, _ := bytes.Cut(text, []byte(" "))
	begins := func(prefix string) bool { return bytes.HasPrefix(sentence, []byte(prefix)) }
	switch {
	case !reply.IsError():
		return ""
	case string(code) == command.CodeOutOfMemory.Prefix():
		return limitMemory
	case string(code) == command.CodeQuota.Prefix():
		return limitQuota
	case begins("the script needs more than "), begins("this is too much work "),
		begins("this would visit "), begins("a script or transaction may look at "):
		return limitWork
	case string(code) == command.CodeLimit.Prefix():
		return limitSize
	}
	return ""
}

// ReportRefusal reports whether a reply is an error caused by a limit. If so, and one of the
// request's keys has a TTL or a native hold, the refusal is logged and counted in the background.
// keys is only iterated for such errors, and never after the call.
func (s *Service) ReportRefusal(
	who Caller, name string, reply command.Reply, keys iter.Seq[command.Name],
) bool {
	limit := limitOf(reply)
	if limit == "" || who.Account == nil {
		return limit != ""
	}
	r := &s.leaseRefusals
	r.mu.Lock()
	remaining := maxPendingRefusalBytes - r.bytes
	r.mu.Unlock()
	refused, size := &refusedRequest{limit: limit, command: name}, maxLoggedRefusalBytes
	if size < remaining {
		for key := range keys {
			if len(key.Key) > command.MaxNameBytes {
				continue
			}
			size += pendingKeyBytes + len(key.Key)
			if size > remaining {
				break
			}
			refused.keys = append(refused.keys, key)
		}
	}
	if len(refused.keys) == 0 {
		return true
	}
	refused.text = string(reply.Text[:min(len(reply.Text), maxLoggedRefusalBytes)])
	refused.user = who.Account.Name
	if who.Address != nil {
		refused.client = who.Address.String()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending, r.bytes = append(r.pending, refused), r.bytes+size
	if !r.running && s.enter() {
		r.running = true
		go s.lookUpRefusals()
	}
	return true
}

// reportNative is ReportRefusal for a native command.
func (s *Service) reportNative(who Caller, argv [][]byte, reply command.Reply) {
	name := string(argv[0])
	s.ReportRefusal(who, strings.ToLower(name), reply, func(yield func(command.Name) bool) {
		for _, key := range NamesIn(strings.ToUpper(name), argv) {
			if !yield(command.Name{Key: string(key)}) {
				return
			}
		}
	})
}

// lookUpRefusals runs until no refusal is pending.
func (s *Service) lookUpRefusals() {
	defer s.running.Done()
	r, lane := &s.leaseRefusals, s.node.OpenLane()
	for {
		r.mu.Lock()
		pending := r.pending
		r.pending, r.bytes, r.running = nil, 0, len(pending) > 0
		r.mu.Unlock()
		if len(pending) == 0 {
			return
		}
		leased := s.leasedKeys(lane, pending)
		for _, refused := range pending {
			i := slices.IndexFunc(refused.keys, func(key command.Name) bool { return leased[key] })
			if i >= 0 {
				s.countRefusal(refused, refused.keys[i])
			}
		}
	}
}

// leasedKeys returns which keys of the requests have a TTL or a native hold.
func (s *Service) leasedKeys(lane uint64, requests []*refusedRequest) map[command.Name]bool {
	read := func(ops []command.Op, take func(command.Op, command.Reply)) {
		for chunk := range slices.Chunk(ops, keysPerLookup) {
			// Without a leader there are no replies, and that has an alert of its own.
			replies, _ := s.node.Execute(s.stopping, lane, chunk)
			for i, reply := range replies {
				take(chunk[i], reply)
			}
		}
	}
	leased := map[command.Name]bool{}
	var all, persistent []command.Op
	for _, refused := range requests {
		for _, key := range refused.keys {
			if _, seen := leased[key]; !seen {
				leased[key] = false
				all = append(all, command.TimeToLive{Name: key, Form: command.RemainingMilliseconds})
			}
		}
	}
	read(all, func(op command.Op, ttl command.Reply) {
		key := op.(command.TimeToLive).Name
		leased[key] = ttl.Integer > 0
		if ttl.Integer == -1 && key.Database == 0 { // a session's lock has no TTL
			persistent = append(persistent, command.LockInfo{Name: key.Key})
		}
	})
	read(persistent, func(op command.Op, info command.Reply) {
		holders, _ := info.Lookup("holders_total")
		leased[command.Name{Key: op.(command.LockInfo).Name}] = holders.Integer > 0
	})
	return leased
}

// countRefusal counts a refusal, and logs at most one per minute for each group of limits.
func (s *Service) countRefusal(refused *refusedRequest, key command.Name) {
	r := &s.leaseRefusals
	r.mu.Lock()
	defer r.mu.Unlock()
	count := r.limits[refused.limit]
	count.total++
	if time.Since(count.logged) < logInterval {
		count.unlogged++
	} else {
		s.logger.Warn("a limit refused a request for a key with a lease; "+
			"if it was a renewal or a release, the lock may be lost or stay held",
			"limit", refused.limit, "refusal", refused.text, "command", refused.command,
			"key", key.Key, "database", key.Database, "user", refused.user,
			"client", refused.client, "others_since_last_line", count.unlogged)
		count.logged, count.unlogged = time.Now(), 0
	}
	if r.limits == nil {
		r.limits = map[string]refusalCount{}
	}
	r.limits[refused.limit] = count
}

// LeaseRefusals returns how many refusals [Service.ReportRefusal] has counted for each group of
// limits: "memory", "quota", "size" and "work".
func (s *Service) LeaseRefusals() map[string]int64 {
	r := &s.leaseRefusals
	r.mu.Lock()
	defer r.mu.Unlock()
	totals := map[string]int64{}
	for _, limit := range []string{limitMemory, limitQuota, limitSize, limitWork} {
		totals[limit] = r.limits[limit].total
	}
	return totals
}
