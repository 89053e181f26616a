package main

import (
	"maps"

	"github.com/coordd/coordd/internal/testkit/releases"
)

const (
	raisedLimit   = "it is a limit, and all that was accepted still is"
	exactSQL      = "it compares the text of the guard's own statements, which no program sees"
	olderDriver   = "its fake driver cannot answer the query that detects an ended transaction"
	olderPages    = "it looks for the code of today's documentation in the release's examples"
	exactMessage  = "it compares the wording of an error message; today's test has the other checks"
	usedByPointer = "its constructor returns a pointer, and pointers can still be compared"
)

// withOlderDriver adds the tests of sqlguard that use the fake driver of 0.1 to 0.4.
func withOlderDriver(tests map[string]string) map[string]string {
	all := map[string]string{
		"TestACommitErrorIsUnknownUnlessTheServerSaidIt": olderDriver,
		"TestS20_TheMarkIsAdvancedBeforeAnythingElse":    olderDriver,
		"TestSerializationFailuresAreTriedAgain":         olderDriver,
	}
	maps.Copy(all, tests)
	return all
}

// project is the policy of coordd.
var project = policy{
	supported: []string{
		".", // only documentation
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
	added: map[string]string{},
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
		releases.Commit("0.1"): withOlderDriver(map[string]string{
			"TestHandlesAgainstACluster":    "it expects a name of 513 bytes to exceed the raised limit",
			"TestTheDocumentationsCodeRuns": olderPages,
		}),
		releases.Commit("0.2"): withOlderDriver(map[string]string{
			"TestARefusalSaysThatTheClusterIsYounger": exactMessage,
			"TestSessionFilesThatAreRefused":          exactMessage,
			"TestTheDocumentationsCodeRuns":           olderPages,
		}),
		releases.Commit("0.3"): withOlderDriver(map[string]string{
			"TestTheDocumentationsCodeRuns": olderPages,
		}),
		releases.Commit("0.4"): withOlderDriver(nil),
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
