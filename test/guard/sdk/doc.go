// Package sdk tests the lock packages as their users get them: built by deploy/release from the
// last commit, installed outside the checkout, and writing to PostgreSQL under locks of a cluster
// with the files of coordd init. It also runs the samples of examples/services with them.
//
// With -pool-faults, workers in all four languages share a pool under the faults of jepsen-lite.
//
// With -dist DIRECTORY, it tests the files of an earlier deploy/release instead, and runs the nodes
// from its archive for this machine.
package sdk
