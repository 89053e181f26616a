// Command coordd is the lock service: it runs nodes, and talks to them.
//
//	coordd dev        three nodes in one process, to try things
//	coordd serve      one node
//	coordd lock       run a command while holding a lock
//	coordd elect      run a command while leading; observe; hand over
//	coordd locks, lock-info, history, overruns, check, watch, sessions
//	                  what is held, by whom, and what changes
//	coordd force-unlock
//	                  take a lock away
//	coordd pool       pools of partitions that workers share
//	coordd cli        send commands to the Redis port
//	coordd status     what every node says of itself
//	coordd members    who belongs to the cluster; add and remove
//	coordd transfer   hand leadership over
//	coordd inspect    what a stopped node's log and snapshots hold
//	coordd completion completion for bash, zsh and fish
//	coordd version    what was built
//
// This package holds the table of subcommands (commands.go), cli, inspect and completion. Each
// group of subcommands has a package under internal: serve, lockcmd, poolcmd, movecmd, admin and
// restore. They share the packages cli, remote and table.
package main
