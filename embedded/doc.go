// Package embedded runs coordd inside a program. The command coordd serve is one such program.
//
// [StartNode] starts a node. Each copy of the program starts one, and together they form a cluster:
//
//	config, err := embedded.LoadConfig("coordd.toml")
//	node, err := embedded.StartNode(ctx, config)
//	defer node.Stop(context.Background())
//	locks, err := node.Client(ctx, client.Options{})
//
// A node leaves the process to the program. It handles no signals and never exits, and it does not
// change the standard logger, the garbage collector, the umask or a default registry. A fatal error
// closes [Node.Done]. docs/embedding.md covers deployment and upgrades.
//
// [Start] starts a whole cluster in one process, for tests and for programs that run on a single
// machine. For tests that need to advance time or kill leaders, use package client/clienttest.
package embedded
