// Package retries tests that a command which runs late never frees a newer hold.
//
// A run has one round for each fault. In a round, every client has a lock name of its own and a
// request at the faulty node. It gives up on that node, gets the lock at another node with the same
// identity, and holds it until the fault has healed. The hold must then still exist with the same
// token, and a rival must be refused. TTLs are longer than a round, so no hold may expire.
//
// The clients avoid the cases that docs/guarantees.md excludes. They connect directly to the nodes,
// so nothing is delayed before a node. A Redis client waits for [relockDelay] after an unanswered
// unlock, and never recovers a hold with FENCE. Orphans of late acquires are ignored.
package retries
