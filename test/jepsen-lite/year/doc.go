// Package year has a test that puts a cluster through the operations of a year in minutes.
//
//	go test -tags integration -v ./test/jepsen-lite/year -seed 7 -steps 50
//
// It needs root, buildah, ip and nft. Each node runs in the image of deploy/container, as the
// image's user, with a read-only root, a host name and a network namespace. All its files come from
// coordd init. Workloads of the harness contend for locks throughout, and its checkers judge them.
//
// Each step is a documented procedure. In half of the steps, one node is down, cut off or empty
// meanwhile. The test then repairs that node and restarts the leader. It requires that locks are
// granted with rising tokens, that no acknowledged write is lost, that every node uses the current
// secrets and refuses the revoked ones, and that coordd status --check is right at each point.
// The operator repeats runs of coordd init and forgets nodes, which coordd status --dir must name.
//
// With an odd seed, the previous release creates the cluster. -plan replaces the drawn steps:
//
//	-plan renew,replace:empty:first,restart
//
// The logs of the nodes and the history are kept if the test fails.
package year
