// Command compare injects the same faults into coordd, etcd, Redlock and a Redis primary with a
// replica, and counts overlapping holds and lost updates. With --recovery it instead measures how
// long locks are unavailable after the leader is lost.
//
//	go run ./test/jepsen-lite compare --help
//
// It builds the systems from source, so it needs a checkout. It uses the exit codes of jepsen-lite.
package main
