// Package recovery builds the initial state of a cluster that replaces a lost one, from a backup or
// from the data directory of a surviving node. It works only on files. It is an implementation
// detail of coordd, and may change in any release.
//
// What the former cluster did after that state is unknown. The new cluster therefore has its own
// ID, starts with tokens above all earlier ones, has no sessions or native locks, and grants
// nothing until the former clients' leases have expired.
package recovery
