package main

import "github.com/coordd/coordd/internal/testkit/releases"

const (
	raisedLimit   = "it is a limit, and all that was accepted still is"
	exactSQL      = "it compares the text of the guard's own statements, which no program sees"
	olderDriver   = "its fake driver cannot answer the query that detects an ended transaction"
	usedByPointer = "its constructor returns a pointer, and pointers can still be compared"
)

// project is the policy of coordd.
var project = policy{
	supported: []string{
		"client", "client/clienttest", "client/guard", "client/guard/dynamoguard",
		"client/guard/httpguard", "client/guard/s3guard", "client/guard/sqlguard", "client/poolhttp",
		"client/workergossip", "embedded", "ring",
		// A program that embeds a node without package embedded puts these together.
		"raftnode", "transport", "transport/httpapi", "transport/resp",
	},
	details: []string{
		"fsm", "fsm/command", "fsm/redissyntax", "fsm/script",
		"raftnode/bootstrap", "raftnode/clustertest", "raftnode/datadir", "raftnode/gossip",
		"raftnode/metrics", "raftnode/recovery", "raftnode/store",
		"transport/httpapi/console", "transport/httpapi/rest", "transport/native", "transport/peer",
		"transport/peer/memnet", "transport/resp/admission", "transport/resp/lua",
		"transport/resp/wire", "transport/socket", "transport/transporttest",
	},
	// A release empties this list.
	added: map[string]string{
		"raftnode/store.(*Stores).RecordedCommit": "a restarted node protects its committed entries",
		"transport/peer.RaftConfig.AskLog":        "a follower detects a leader with another history",

		"raftnode/recovery.IsInitialState": "a node must know that its first snapshot replaces no entry",

		"fsm.(*Machine).LastToken":                 "nodes and recoveries need the token after a raise",
		"fsm.Trace.TokenBase":                      "internal/inspection needs the token of an entry",
		"fsm/command.RaiseTokens":                  "it is the op of COORDD.RAISETOKENS",
		"fsm/command.TokenInfo":                    "it is the op of COORDD.TOKENS",
		"raftnode/recovery.Options.Raised":         "coordd recover must start above a dropped raise",
		"raftnode/recovery.Survivor.Raised":        "coordd recover must start above a dropped raise",
		"transport/native.(*Feed).AdvancePosition": "package rest needs it for its heartbeats",

		"fsm.IsAbandoned":              "a node must tell another node's cancel from a client's",
		"fsm/command.HoldAbandon":      "it is an op of machine version 14",
		"fsm/command.HoldAcquireOwned": "it is an op of machine version 14",
		"fsm/command.UnlessStale":      "it is an op of machine version 14",

		"transport/native.(*Service).AreAllNodesUpgraded": "an older node may cancel a shared wait",

		"transport/native.Caller.RetriesByOwner":      "owners identify retries only over HTTP",
		"transport/native.(*Service).ProtectsRetries": "the HTTP API has a fallback for older versions",

		"fsm/command.CanBeHeldUp":         "nodes choose the ops that they wrap in HeldUp",
		"fsm/command.HeldUp":              "it is an op of machine version 14",
		"raftnode/metrics.Metrics.HeldUp": "the forwarder counts in it",

		"fsm/command.Fingerprint":     "it is a field of ForceUnlockIf",
		"fsm/command.ForceUnlockIf":   "it is an op of machine version 14",
		"fsm/command.LockFingerprint": "it is an op of machine version 14",
	},
	rising: map[string]string{
		"fsm.NewestVersion": "each build names the newest machine version that it knows",

		"client.MaxNames":             raisedLimit,
		"fsm/command.MaxNameBytes":    raisedLimit,
		"fsm/command.MaxNamesPerLock": raisedLimit,
	},
	accepted: map[string]string{
		"client/guard/sqlguard.UnknownError: changed from UnknownError to " +
			"github.com/coordd/coordd/client/guard.UnknownError": "it is an alias of the same struct",
		"raftnode.DefaultEntriesInFlight: value changed from 2 to 8":             "it is a default",
		"raftnode.DefaultLeaderHold: value changed from 2500000000 to 900000000": "it is a default",
		"raftnode/metrics.Metrics: old is comparable, new is not":                usedByPointer,
		"transport/resp/wire.Replies: old is comparable, new is not":             usedByPointer,
	},
	tested: []string{
		"client", "client/clienttest", "client/guard", "client/guard/dynamoguard",
		"client/guard/httpguard", "client/guard/s3guard", "client/guard/sqlguard", "client/poolhttp",
		"client/workergossip", "embedded", "ring",
	},
	examples: []string{"examples/opentelemetry", "examples/sharded-counter", "examples/sticky-proxy"},
	corrected: map[string]map[string]string{
		releases.Commit("0.4"): {
			"TestACommitErrorIsUnknownUnlessTheServerSaidIt": olderDriver,
			"TestS20_TheMarkIsAdvancedBeforeAnythingElse":    olderDriver,
			"TestSerializationFailuresAreTriedAgain":         olderDriver,
		},
		releases.Commit("0.5"): {
			"TestEachStepFails": "a release was repeated after NOPERM, which stalled its session",

			"TestS20_TheMarkIsAdvancedBeforeAnythingElse": exactSQL,
			"TestSerializationFailuresAreTriedAgain":      exactSQL,
		},
		releases.Commit("0.8"): {
			"TestCancelledRequestDoesNotLookComplete": "a late 200 without a body counted as an answer",
		},
	},
}
