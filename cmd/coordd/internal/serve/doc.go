// Package serve implements the subcommands that run nodes: serve, dev and config.
//
// Flags (flags.go) are validated and turned into a plan (plan.go), whose client ports are already
// bound. An instance (instance.go) runs the plan: one node with its Redis and HTTP servers.
// reload.go applies changed users, certificates and gossip keys while it runs.
package serve
