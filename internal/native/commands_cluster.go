package native

// clusterCommands are the commands for the cluster and for moves.
var clusterCommands = map[string]spec{
	"COORDD.NODES": {
		-1, roleReader, addsNothing, localRead, noNames, parseNodes,
		"[SETTINGS]",
		"Returns the status of every member. It works without a leader. For an operator who may " +
			"change users, SETTINGS adds the settings in use.",
	},
	"COORDD.RATES": {
		1, roleReader, addsNothing, localRead, noNames, parseRates,
		"",
		"Returns activity counts for each of the last 300 seconds.",
	},
	"COORDD.METRICS": {
		-1, roleReader, addsNothing, localRead, noNames, parseMetrics,
		"[WINDOW ms]",
		"Returns the resources of every member, and rates and commit latency over time.",
	},
	"COORDD.WHOAMI": {
		1, roleReader, addsNothing, localRead, noNames, parseWhoAmI,
		"",
		"Returns the user of this connection and its permissions.",
	},
	"COORDD.TRANSFER": {
		-1, roleOperator, addsNothing, admin, noNames, parseTransfer,
		"[node-id]",
		"Transfers Raft leadership to another voter; for operators.",
	},
	"COORDD.TOKENS": {
		1, roleReader, addsNothing, fastRead, noNames, parseTokens,
		"",
		"Returns the number that new fencing tokens exceed, and the token of the cluster's clock.",
	},
	"COORDD.RAISETOKENS": {
		-2, roleOperator, addsNothing, admin, noNames, parseRaiseTokens,
		"CLOCK|token [AHEAD] [CLUSTER id]",
		"Raises new fencing tokens to the clock, or a million above a token; for operators. It " +
			"cannot be undone. A token that is ahead of the clock needs AHEAD.",
	},
	"MOVE.CREATE": {
		-5, roleOperator, addsNothing, admin, noNames, parseMoveCreate,
		"name redis-address database prefix [prefix ...]",
		"Records that Redis serves the names with these prefixes; for operators.",
	},
	"MOVE.INFO": {
		-1, roleReader, addsNothing, slowRead, noNames, parseVisibleMoves,
		"[name]",
		"Describes a move, or all moves.",
	},
	"MOVE.BEGIN": {
		2, roleOperator, addsNothing, admin, noNames, plain(parseMoveBegin),
		"name",
		"Starts an attempt to switch a move, and invalidates earlier ones; for operators.",
	},
	"MOVE.PUT": {
		-6, roleOperator, addsNothing, admin, movedName, parseMovePut,
		"name attempt ttl DEL|SET|HSET|RPUSH|SADD|ZADD key [argument ...]",
		"Replaces one key of a move that Redis serves; for operators.",
	},
	"MOVE.FLIP": {
		5, roleOperator, addsNothing, admin, noNames, plain(parseMoveFlip),
		"name attempt token redis|coordd",
		"Changes the side of a move under an exclusive hold of its lock; for operators.",
	},
	"MOVE.STAGE": {
		-3, roleOperator, addsNothing, admin, noNames, parseMoveStage,
		"name attempt [prefix ...]",
		"Replaces the pending prefixes of a move; for operators.",
	},
	"MOVE.TAKE": {
		4, roleOperator, addsNothing, admin, noNames, plain(parseMoveTake),
		"name attempt token",
		"Makes coordd serve a move with its pending prefixes; for operators.",
	},
	"MOVE.DELETE": {
		3, roleOperator, addsNothing, admin, noNames, plain(parseMoveDelete),
		"name attempt",
		"Removes a move that has no proxies; for operators.",
	},
}
