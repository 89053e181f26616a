package main

import _ "embed"

// project is what coordd promises to Go programs.
var project = promise{
	packages: []string{
		"client", "client/clienttest", "client/guard", "client/guard/dynamoguard",
		"client/guard/httpguard", "client/guard/s3guard", "client/guard/sqlguard", "client/poolhttp",
		"client/workergossip", "embedded", "ring",
	},
	types: map[string][]string{
		"raftnode":            {"Config"},
		"transport":           {"Status", "Role", "Member", "Gossiper", "GossipWorker"},
		"transport/resp/wire": {"Value", "Type", "ReplyError"},
	},
}

//go:embed breaks.txt
var breaksFile string
