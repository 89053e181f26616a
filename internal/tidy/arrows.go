package tidy

import (
	"strconv"
	"strings"
)

// room is a part of the tree with the packages it may import. Folders are relative to the root; a room covers everything below it that has no
// room of its own.
type room struct {
	folder string
	ours   []string // rooms it may import, each with everything below
	others []string // import path prefixes outside the standard library; nil: any
	reason string
}

// only is the list of foreign imports of a room that may have none.
var only = []string{}

// rooms is the table of the architecture. The longest folder that matches decides.
var rooms = []room{
	{"fsm", []string{"fsm", "ring"}, []string{"github.com/cespare/xxhash/v2"},
		"the machine is pure: whatever it needs reaches it as a field of a command"},
	{"ring", nil, []string{"github.com/cespare/xxhash/v2"},
		"placement is pure and knows nothing of what is placed"},
	{"transport",
		[]string{
			"transport", "fsm", "internal/inspection", "internal/access", "internal/syncutil",
			"internal/dial", "internal/pause", "internal/native", "internal/cmdinfo", "internal/lua",
		},
		nil,
		"a door knows the node only through the interfaces of package transport, so that it can be tested without Raft"},
	{"transport/peer",
		[]string{
			"transport/peer", "internal/authority", "internal/dial", "internal/pathcheck",
			"internal/syncutil",
		}, nil,
		"it connects nodes, and knows nothing of how a node is put together"},
	{"internal/native",
		[]string{
			"transport", "transport/resp/wire", "fsm", "internal/inspection", "internal/access",
			"internal/syncutil", "internal/tokenscale", "internal/cmdinfo",
		},
		nil, "native commands are read in one place for every door, so that place knows none of them"},
	{"transport/resp/wire", nil, only,
		"the codec is shared with the client, which must stay small"},
	{
		"transport/httpapi",
		[]string{"transport", "fsm/command", "internal/native", "transport/resp/wire"}, nil,
		"it shares the native commands with the Redis port, and does not know that port",
	},
	{"raftnode", []string{"raftnode", "fsm", "ring", "transport", "transport/peer",
		"internal/advice", "internal/checkedjson", "internal/durable", "internal/freeport",
		"internal/authority", "internal/pathcheck", "internal/tokenscale",
		"internal/dial", "internal/inspection", "internal/logqueue", "internal/pause",
		"internal/syncutil"}, nil,
		"a node knows no door: the doors know it, through package transport"},
	{"raftnode/internal/request", []string{"fsm/command", "internal/pause"}, only,
		"every other part of the request path depends on it"},
	{"raftnode/internal/schedule", []string{"raftnode/internal/request", "fsm"}, only,
		"scheduling is pure, so that it can be tested with transcripts"},
	{"raftnode/internal/frame", []string{"raftnode/internal/request", "fsm", "transport/peer"}, only,
		"it is a format, and knows neither its sender nor its receiver"},
	{
		"raftnode/internal/forward",
		[]string{
			"raftnode/internal/frame", "raftnode/internal/request", "internal/syncutil",
			"raftnode/internal/metrics", "fsm", "transport", "transport/peer", "internal/pause",
		},
		only, "it treats a local leader like a remote one, and knows nothing of Raft",
	},
	{"client",
		[]string{
			"client", "transport/resp/wire", "ring", "internal/dial", "internal/pathcheck",
			"internal/jobrun", "internal/poolcondition", "internal/syncutil",
		},
		[]string{"golang.org/x/sys/unix"},
		"programs that link the client must not link a server"},
	{"internal/jobrun", nil, only, "programs that link the client link it too"},
	{"client/internal/conn", []string{"transport/resp/wire", "internal/dial", "internal/syncutil"},
		only, "connections know no session, lock or pool"},
	{"client/internal/lifecycle", nil, only, "it only decides; package client does the I/O"},
	{"client/internal/membership", nil, only, "it only decides; package client does the I/O"},
	{"client/guard", []string{"client", "transport/resp/wire", "internal/durable"}, only,
		"a guard is linked into programs with drivers of their own, and brings none along"},
	{"client/clienttest", []string{
		"client", "raftnode", "transport", "transport/peer", "transport/resp", "fsm/command",
		"internal/native",
	}, nil,
		"it gives tests of other people's programs a whole cluster, and nothing else of the service"},
	{"client/workergossip", []string{"client", "raftnode/gossip"}, []string{"github.com/hashicorp/go-hclog"},
		"it gives a worker the nodes' gossip, and nothing else of a server; programs without it link neither"},
	{"embedded",
		[]string{
			"raftnode", "fsm", "transport", "transport/resp", "transport/httpapi", "client", "internal",
		},
		[]string{"github.com/prometheus/client_golang"},
		"it assembles the server, and leaves the process to its caller"},
	{"cmd", []string{"cmd", "embedded", "fsm", "ring", "transport", "raftnode", "client", "internal"},
		nil, "cmd wires the rooms together"},
	{
		"test/jepsen-lite",
		[]string{
			"test/jepsen-lite",
			"client",
			"transport/resp/wire",
			"internal/freeport",
			"internal/testkit",
			"test/rules/rule",
		},
		nil,
		"the harness sees coordd from outside, as users do: through program, ports and client",
	},
	{
		"test/jepsen-lite/sim",
		[]string{
			"test/jepsen-lite/sim",
			"test/jepsen-lite/check/grants",
			"internal/syncutil",
			"internal/testkit/jsonl",
			"raftnode",
			"fsm",
			"transport",
		},
		nil,
		"a simulation plays nodes from inside, without listeners and clients",
	},
	{
		"test/load",
		[]string{
			"test/load",
			"transport/resp/wire",
			"internal/freeport",
			"internal/testkit",
		},
		only,
		"it puts loads on coordd from outside, through the program and its ports alone",
	},
	{
		"test/memory", []string{"transport/resp/wire", "internal/testkit"}, only,
		"it fills coordd from outside, through the program and its ports alone",
	},
	{"test/rules", []string{"test/rules", "internal/testkit/plant"}, only,
		"it changes sources and runs tests, through the go command alone"},
	{"internal/inspection", []string{"fsm"}, []string{"github.com/cespare/xxhash/v2"},
		"nodes write it and listeners read it, so it knows neither"},
	{"internal/lua", []string{"fsm"}, nil, "the Redis port and the move proxy compile with it"},
	{"internal/access", []string{"fsm"}, only, "every port applies its rules, so it knows none"},
	{"internal/dial", []string{"internal/pathcheck"}, only, "the client links it"},
	{"internal/pathcheck", nil, only, "the client links it"},
	{"internal/poolcondition", nil, only, "the client links it"},
	{"internal/buildinfo", []string{"transport/httpapi"}, only, "it only fills an httpapi.Build"},
	{"internal/fingerprint", []string{"internal/access"}, only, "it digests configured users"},
	{"internal/usersfile", []string{"internal/access", "internal/options"}, only,
		"it is a file format for users, and knows no server"},
	{"internal/testkit/redisset",
		[]string{"internal", "transport/resp/wire", "test/jepsen-lite/network"}, only,
		"the comparisons of two modules share it, and it knows nothing of coordd"},
	{"internal/testkit/swarm", []string{"fsm/command", "internal/testkit/luagen"}, nil,
		"it generates commands, and the tests of fsm import it"},
	{"internal/testkit", []string{"internal", "transport/resp/wire"}, nil,
		"tests of every package use it, so it sees coordd only from outside"},
	{"internal", []string{"internal"}, nil,
		"what several rooms share must not depend on one of them"},
}

// doors are the packages below transport that face clients. A room that may import transport may not import these unless it lists them.
var doors = []string{"transport/resp", "transport/httpapi"}

// checkArrows fails for an import that points the wrong way. Tests of a package may import what they like: they do not end up in a program.
func checkArrows(tree *Tree) ([]Finding, error) {
	var findings []Finding
	for _, file := range tree.GoFiles() {
		place := roomOf(file.Dir())
		if file.IsTest() || file.Module != "." || place == nil {
			continue
		}
		for _, spec := range file.Syntax.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				return nil, err
			}
			if !place.allows(file.Dir(), imported) {
				findings = append(findings, tree.at(spec.Pos(), "%s must not import %s: %s", file.Dir(), imported, place.reason))
			}
		}
	}
	return findings, nil
}

// roomOf finds the most particular room of a folder, nil when the folder is in none.
func roomOf(directory string) *room {
	var found *room
	for i := range rooms {
		if within(directory, rooms[i].folder) && (found == nil || len(rooms[i].folder) > len(found.folder)) {
			found = &rooms[i]
		}
	}
	return found
}

func (r *room) allows(from, imported string) bool {
	if folder, ours := strings.CutPrefix(imported, modulePath+"/"); ours {
		return r.allowsOurs(from, folder)
	}
	if r.others == nil || isStandardLibrary(imported) {
		return true
	}
	for _, prefix := range r.others {
		if within(imported, prefix) {
			return true
		}
	}
	return false
}

func (r *room) allowsOurs(from, folder string) bool {
	for _, allowed := range r.ours {
		if !within(folder, allowed) {
			continue
		}
		door := doorOf(folder)
		// Below a general permission a door stays closed, except to what belongs to the same door and to cmd, which wires all.
		if door == "" || doorOf(allowed) == door || doorOf(from) == door || r.folder == "cmd" {
			return true
		}
	}
	return false
}

func doorOf(folder string) string {
	for _, door := range doors {
		if within(folder, door) {
			return door
		}
	}
	return ""
}

// isStandardLibrary goes by the rule that the go command reserves import paths without a dot in their first element for the standard library.
func isStandardLibrary(imported string) bool {
	first, _, _ := strings.Cut(imported, "/")
	return !strings.Contains(first, ".")
}
