package failover

import (
	"cmp"

	"github.com/coordd/coordd/transport/peer"
)

// Candidate is a voter that might lead next.
type Candidate struct {
	peer.Target
	// Stored is the last index of its log.
	Stored uint64
	// Ready and Applied are those of its readiness report.
	Ready   bool
	Applied uint64
}

// CompareCaughtUp is positive if a would serve sooner than b as the leader. A leader serves only
// when it has applied its log, so having stored the entries is not enough.
func CompareCaughtUp(a, b Candidate) int {
	switch {
	case a.Ready == b.Ready:
		return cmp.Compare(a.Applied, b.Applied)
	case a.Ready:
		return 1
	}
	return -1
}

// compareElectable is CompareCaughtUp for a leader that cannot replicate. A voter with a shorter
// log may lose the election, so the log counts first.
func compareElectable(a, b Candidate) int {
	return cmp.Or(cmp.Compare(a.Stored, b.Stored), CompareCaughtUp(a, b))
}

// precedes reports whether a campaigns before b after the loss of a leader. Each follower decides
// alone, so the order uses only what the leader has told all of them.
//
// Among equals, the order begins after the lost leader's ID and wraps around. With a fixed order,
// its first two nodes would keep replacing each other if both were weak. Followers that disagree
// about the order still produce one candidate, because their polls decide; see suspicion.
func precedes(a, b Candidate, lost peer.NodeID) bool {
	follows := cmp.Compare(cmp.Compare(a.NodeID, lost), cmp.Compare(b.NodeID, lost))
	return cmp.Or(CompareCaughtUp(a, b), follows, cmp.Compare(b.NodeID, a.NodeID)) > 0
}
