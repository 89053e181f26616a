// Package identity decides which cluster a node belongs to, and whether that cluster may serve.
//
// A node with an empty data directory founds a cluster or joins one (founding.go), possibly with a
// restored state (seeded.go). A restored or reinstalled cluster waits before it grants locks
// (quiet.go). When two clusters of one name meet, one is suspended or retires (other_clusters.go).
// A node whose data directory was rolled back stops (past.go).
//
// Package bootstrap has the protocol between founders. The decisions here are pure functions:
// resolve, checkPast and checkRetired.
package identity
