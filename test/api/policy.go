package main

// releases are the commits whose exported names must stay, oldest first.
var releases = []string{"18a9a77", "50b6563", "4ddb9c23", "b36d4f13", "452de06b"}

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
		"transport/peer.(*Port).Certificates": "the expiry metric describes those in use",
		"transport/peer.(*Port).ReloadTLS":    "SIGHUP reloads the peer port too",
		"transport/peer.Certificates":         "it is what ReadCertificates returns",
		"transport/peer.ReadCertificates":     "a survey compares those of the next start",

		"transport/native.(*Account).GivesUp": "the Redis port checks permissions before native does",

		"raftnode/recovery.Options.Reached":  "tokens must start above dropped entries",
		"raftnode/recovery.Survivor.Damage":  "coordd recover says why it drops entries",
		"raftnode/recovery.Survivor.Reached": "coordd recover says which entries it drops",
		"raftnode/store.OpenSalvage":         "only the store can read its damaged files",
		"raftnode/store.Salvage":             "it is what OpenSalvage returns",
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
		"b36d4f13": {
			"TestACommitErrorIsUnknownUnlessTheServerSaidIt": olderDriver,
			"TestS20_TheMarkIsAdvancedBeforeAnythingElse":    olderDriver,
			"TestSerializationFailuresAreTriedAgain":         olderDriver,
		},
		"452de06b": {
			"TestEachStepFails": "a release was repeated after NOPERM, which stalled its session",

			"TestS20_TheMarkIsAdvancedBeforeAnythingElse": exactSQL,
			"TestSerializationFailuresAreTriedAgain":      exactSQL,
		},
	},
}
