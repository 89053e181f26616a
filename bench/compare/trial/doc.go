// Package trial injects the same faults into coordd and other lock services. It counts how often
// two clients held a lock at the same time, and how many updates of the protected resource were
// lost, with and without token checks.
//
// Each service is set up as its own documentation recommends: unmodified redsync, five Redis
// servers without persistence or a primary with default replication, and coordd's Go client.
//
// coordd is checked against its clients' history and its committed log. The comparison itself is
// checked too: it proves nothing if its faults affect none of the systems.
package trial
