// Package store opens what Raft keeps on disk: the log, the current term and the vote, and the snapshots.
// It is an implementation detail of coordd, and may change in any release.
//
// The log lies in a write-ahead log of segment files (the default) or in a bolt database; term
// and vote lie in bolt with either. Wrappers stand between Raft and the disk. The vote keeper
// writes the term of a vote and its candidate as one value, because Raft writes them one after
// the other and a crash between the two would let it vote again, unchecked. The watchdog tells
// when storing entries stalls, so that a leader can let another lead, and calls OnFatal when that
// takes far too long or fails, or when an entry is read whose checksum does not fit. Bolt files
// are looked at, page by page, before they are opened. A leader may write entries in the
// background: see Stores.WriteInBackground.
//
// A file beside the log records how far it must reach: see Stores.RaiseBound and Stores.Check.
//
// OpenReadOnly and Verify look at a stopped or copied directory without changing it, and
// OpenSalvage reads what is intact in a damaged one. Memory keeps in memory what a disk would keep,
// for tests of whole clusters, and forgets at a crash what was not yet synced.
package store

import _ "github.com/coordd/coordd/raftnode/store/internal/stdlog" // undoes a change by raft-wal
