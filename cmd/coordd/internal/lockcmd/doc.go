// Package lockcmd implements the subcommands that hold and inspect locks: lock, elect, locks,
// lock-info, history, check, watch, sessions and force-unlock.
package lockcmd
