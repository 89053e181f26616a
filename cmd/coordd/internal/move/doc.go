// Package move holds what the parts of "coordd move" share: the record of a move, connections to
// Redis and coordd, the names in a command, and the reports of proxies.
//
// Package proxy routes clients, package mover switches the side, and package assess examines a
// Redis. DESIGN.md explains why a switch never lets both services grant a lock.
package move
