// Package embedded runs a coordd cluster inside a program.
//
// [Start] starts a cluster of one or more nodes in this process, for tests, for development and
// for programs that run on a single machine.
//
//	cluster, err := embedded.Start(ctx, embedded.Options{})
//	defer cluster.Stop(ctx)
//	locks, err := client.Dial(ctx, client.Options{Endpoints: cluster.Endpoints()})
//
// [Open] starts a single node, like `coordd serve`. Use it in a program that runs on several
// machines and includes its own lock service: each process opens a node, and they form a cluster.
//
// In both cases clients connect to the nodes' Redis listeners, from this process or from others.
// For tests that need to advance time or kill leaders, use package client/clienttest.
package embedded
