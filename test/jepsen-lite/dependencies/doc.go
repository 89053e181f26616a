// Package dependencies records what nodes and clients use besides the network, and then hangs and
// fails each dependency in turn while holders renew their locks.
//
// It knows no file of coordd. Processes run under a seccomp filter that reports each system call
// that changes a file, and each has its own name server. A dependency is a file that was written, a
// standard stream, or the name lookups. A hang blocks the system call or leaves the query
// unanswered. A failure is EIO for a file, EPIPE for a stream, and SERVFAIL for a query.
//
// Each trial has its own cluster. All trials share a new network namespace, so no name or address
// of the machine is involved.
package dependencies
