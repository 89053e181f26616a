// Command memory checks that a cluster with default flags survives being filled.
//
//	go run ./test/memory
//	go run ./test/memory --fills values --address-space 2200
//
// It starts three nodes whose address space is capped with ulimit -v, so that a node that uses too
// much memory dies. That needs Linux. For each of three fills (short keys, list items and values of
// 60 KB) it checks that the cluster
//
//   - refuses with OOM before a node dies,
//   - renews and releases the locks that were held, and grants no new one,
//   - takes a snapshot, and sends it to a follower that holds a full state itself,
//   - restarts after all nodes were killed, and
//   - grants locks again after the keys were deleted.
//
// The exit status is 1 when a check fails.
package main
