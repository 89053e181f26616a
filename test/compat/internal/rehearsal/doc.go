// Package rehearsal runs the set-ups of examples/setups, and the packages of sdk, against a
// deployed cluster.
//
// The HAProxy configuration is read from docs/operations/deploy.md. Each machine is a network
// namespace, and faults drop packets between them, so that senders retransmit as on a real network.
// This needs Linux and root.
//
// A small program for each language, in testdata, calls a set-up when it is told to. It reads and
// writes lines whose fields are separated by tabs:
//
//	lock SLOT NAME WAIT_MS CLIENT URL CA_FILE   take a lock; a client connects at its first use
//	unlock SLOT                                 end the work under that lock
//	token SLOT                                  call that work's token function, even after its end
//
//	enter SLOT         the work has begun
//	token SLOT TEXT    the token function has returned this number or error
//	lost SLOT          the set-up has told the work that the lock is lost
//	leave SLOT         the work has ended, and the release follows
//	done SLOT TEXT     the set-up has returned, with this error or none
//	fail - TEXT        a call of the library has failed
//
// The programs in testdata/packages do the same for the packages, without the order "token". Their
// URL may list all nodes, and only an acquire that ends with an error other than "busy" has failed.
//
// The programs in testdata/throughput have the arguments LIBRARY CALLERS URL CA_FILE. Each caller
// takes and releases a lock of its own without a pause. A program answers each line of its input
// with the number of its cycles so far, and exits at the first error.
//
// All clients of a library share one process, so the order of its lines shows whether two of them
// were inside at once, without any clock. PHP needs a process for each call, so Laravel takes no
// part in the campaign.
package rehearsal
