// Package catchup keeps the log entries that a follower needs after a snapshot.
//
// Raft truncates the log after each snapshot of its own, without regard to one that it is sending.
// If a transfer outlasts the trailing entries, the follower then needs another snapshot, and on a
// busy leader it never catches up.
package catchup

import (
	"io"
	"maps"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/coordd/coordd/transport/peer"
)

// Config is what a Keeper needs from its node. Every field is required.
type Config struct {
	// Replicates reports whether this node leads in the term, and the follower is a member.
	Replicates func(follower peer.NodeID, term uint64) bool
	// Stored returns an entry that the follower is known to have, or 0.
	Stored func(follower peer.NodeID) uint64
	// TooLong reports whether the log after the index is too large to keep for a follower. Nothing
	// else ends the wait for a silent one, because a follower is also silent while it installs.
	TooLong func(index uint64) bool
}

// Keeper knows the followers that are catching up from a snapshot. It is safe for concurrent use.
type Keeper struct {
	config Config

	mu   sync.Mutex
	sent map[peer.NodeID]snapshot
}

// snapshot is the last entry of a snapshot, and the term in which it was sent.
type snapshot struct{ index, term uint64 }

// New returns a Keeper. Raft must be given both its Log and its Transport.
func New(config Config) *Keeper {
	return &Keeper{config: config, sent: map[peer.NodeID]snapshot{}}
}

func (k *Keeper) noteSent(follower peer.NodeID, sent snapshot) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sent[follower] = sent
}

// deletable returns up to which index the log may be truncated, if Raft asks for last. It forgets
// the followers that have caught up or cannot.
func (k *Keeper) deletable(last uint64) uint64 {
	k.mu.Lock()
	followers := maps.Clone(k.sent) // TooLong may read the disk
	k.mu.Unlock()
	allowed := last
	for follower, sent := range followers {
		has := max(sent.index, k.config.Stored(follower))
		caughtUp := has > last && has > sent.index
		if caughtUp || !k.config.Replicates(follower, sent.term) || k.config.TooLong(has) {
			k.forget(follower, sent)
		} else {
			allowed = min(allowed, has-1) // the next request names the term of that entry
		}
	}
	return allowed
}

// forget removes the record of a snapshot, unless another has been sent meanwhile.
func (k *Keeper) forget(follower peer.NodeID, sent snapshot) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.sent[follower] == sent {
		delete(k.sent, follower)
	}
}

// Log returns a store that truncates no entries that such a follower still needs.
func (k *Keeper) Log(store raft.LogStore) raft.LogStore { return &keepingLog{store, k} }

type keepingLog struct {
	raft.LogStore
	keeper *Keeper
}

// IsMonotonic implements raft.MonotonicLogStore by asking the wrapped store.
func (l *keepingLog) IsMonotonic() bool {
	monotonic, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && monotonic.IsMonotonic()
}

// DeleteRange implements raft.LogStore. Only a follower deletes entries for another reason than a
// snapshot of its own, and nothing is kept on a follower.
func (l *keepingLog) DeleteRange(first, last uint64) error {
	allowed := l.keeper.deletable(last)
	if allowed < min(first, last) {
		return nil
	}
	return l.LogStore.DeleteRange(first, allowed)
}

// Transport returns a transport that tells the Keeper of the snapshots that it sends.
func (k *Keeper) Transport(transport *peer.RaftTransport) raft.Transport {
	return &notingTransport{transport, k}
}

// notingTransport embeds the concrete type, so that Raft finds its optional methods.
type notingTransport struct {
	*peer.RaftTransport
	keeper *Keeper
}

// InstallSnapshot implements raft.Transport. Raft also calls it for a follower that is down, so a
// snapshot counts as sent only when its data is read.
func (t *notingTransport) InstallSnapshot(
	id raft.ServerID, target raft.ServerAddress,
	request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader,
) error {
	data = &notingReader{data, sync.OnceFunc(func() {
		t.keeper.noteSent(peer.NodeID(id), snapshot{request.LastLogIndex, request.Term})
	})}
	return t.RaftTransport.InstallSnapshot(id, target, request, response, data)
}

type notingReader struct {
	reader io.Reader
	note   func()
}

// Read implements io.Reader.
func (r *notingReader) Read(p []byte) (int, error) {
	r.note()
	return r.reader.Read(p)
}
