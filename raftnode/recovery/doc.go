// Package recovery makes the state with which a new cluster takes over from one that is gone: from
// a backup, or from the data directory of a node that survived. It works on files alone.
// It is an implementation detail of coordd, and is public only for compatibility.
//
// What the former cluster did after that state is not known. So the new one has an id of its own,
// begins with tokens above all earlier ones, knows no sessions and no native locks, and grants
// nothing until the former clients have given up.
package recovery
