// Package advice has the instructions that several error messages share.
package advice

// EmptyDirectory says how a node starts again as a new member. With the option, it could start a
// second cluster.
const EmptyDirectory = "a new, empty data directory and no --bootstrap-expect (see coordd init " +
	"--formed)"

// ReplaceNode says what to do about a data directory that cannot be used. The directory may hold
// the only copy of the cluster's data, so no message may suggest deleting it.
const ReplaceNode = "keep this data directory, because it may be the only copy. If the other " +
	"members have a quorum, replace this node with one that has " + EmptyDirectory +
	"; otherwise use coordd recover or coordd restore"

// WaitAfterRestore precedes the remaining time in the refusal of a restored or new cluster.
// It is part of the protocol and must not change: the refusal needs the code LOADING so that Redis
// clients retry, and commands tell it from a missing leader by these words.
const WaitAfterRestore = "it grants nothing for"
