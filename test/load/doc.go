// Command load puts loads on three coordd nodes and tells what that did to a client beside them.
//
//	go run ./test/load                          every load, a few seconds each
//	go run ./test/load --loads incr,abandoned   only these
//	go run ./test/load --duration 2m --kill-leader
//	go run ./test/load --list
//
// It builds coordd, or takes the program named with --binary, and starts a new cluster of three
// processes on loopback for each load. It measures the usual waits of a client on each node that
// takes and releases a lock every 10 ms, runs the load, and judges both by the bars in
// judge/bars.go. The exit status is 1 when one is broken, or when something could not be judged.
//
// # The table
//
//	p99, usual, ratio   how long the clients beside waited for an answer, and right before the load
//	gap                 how long one of them was without a success
//	control             p99 of a small server that syncs a file, under the load: what this machine
//	                    and its disk delay every program. With --judge-p99=false, a leader that steps
//	                    down while the control stands still has a cause. It excuses nothing else
//	refused, missing    answers of the load that were errors, or never came
//	wrong               answers that cannot be right: a count that is off, two owners of a lock
//	leaders             changes of the leader without a cause
//	MiB                 the most memory that each node had, without mapped files; its bar is the
//	                    ceiling that docs/operations/deploy.md names
//
// With --kill-leader the leader gets SIGKILL in the middle of the load and is started again. The
// gap around that is judged by itself, against the failover time that docs/performance.md names.
//
// With --apart the clients beside use a second cluster, which has no load. What still delays them
// is the machine's processors and disk, and no queue of a node.
//
// With --keep, the folder of each load has waits.tsv: every wait of the clients beside.
//
// # To add a load
//
// Write a function in package loads that prepares what it needs, calls [traffic.Run.Begin], puts on
// its load while [traffic.Run.Going], and checks every answer; add a line to the table in
// loads/table.go. What it cannot check it says with [traffic.Run.Unjudged].
package main
