package poolcmd

import "github.com/coordd/coordd/internal/options"

const poolOperatorsOnly = "\n\nIf users are configured, this requires an operator."

// poolActionHelp is what coordd pool ACTION --help shows. The action work has its own flags and
// help, in poolWorkCommand.
var poolActionHelp = map[string]options.Action{
	"ls": {Summary: "list the pools"},
	"show": {
		Summary: "show the workers of a pool and their partitions",
		Details: `Draws the partitions as a ring, with one letter for each worker. Capital letters are
partitions that stay with their worker, and lowercase letters are partitions that are moving. If
the workers report their load, the hottest partitions are listed too.

Problems follow the workers: those that are silent, unhealthy or waiting, failing functions, parked
and suspect partitions, and workers that have died in the last 15 minutes.`,
	},
	"explain": {Summary: "show which worker serves a key, and why"},
	"create": {
		Summary: "create a pool",
		Details: `If the pool exists, the command has no effect. It fails if a setting that is given
differs from the pool's; use coordd pool alter to change it.`,
	},
	"alter": {
		Summary: "change the settings of a pool",
		Details: `Settings that you do not give keep their values; the defaults below are those of a
new pool. The number of partitions cannot be changed.` + poolOperatorsOnly,
	},
	"drain": {
		Summary: "make a worker hand over its partitions and leave, and wait for that",
		Details: `The command exits with 75 if the worker still owns partitions after --timeout. The
user and the reason are logged.` + poolOperatorsOnly,
	},
	"evict": {
		Summary: "make a worker hand over its partitions and leave, without waiting",
		Details: `With --now, the partitions are reassigned at once. The worker may briefly keep using
them, so only fencing tokens prevent conflicts. The user and the reason are logged.` +
			poolOperatorsOnly,
	},
	"pin": {
		Summary: "assign a partition to a worker whenever that worker is a member",
		Details: "coordd pool explain shows the partition of a key." + poolOperatorsOnly,
	},
	"park": {
		Summary: "take a partition out of service",
		Details: `Its owner hands it back, and it gets no other until you resume it. Requests for its
keys fail at once. The user and the reason are logged.` + poolOperatorsOnly,
	},
	"resume": {
		Summary: "put a parked partition back into service",
		Details: "This also clears a suspect partition, and ends its delay." + poolOperatorsOnly,
	},
	"delete": {
		Summary: "delete a pool",
		Details: "The pool must have no workers. Stop or evict them first." + poolOperatorsOnly,
	},
}
