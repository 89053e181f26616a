package rest

import (
	"net/http"
)

// maxNodeID is the longest id of a node, in bytes.
const maxNodeID = 64

// clusterRoutes are about the nodes, for operators and the console.
var clusterRoutes = []*route{
	{
		method: http.MethodGet, pattern: "/v1/nodes", id: "listNodes", command: "COORDD.NODES",
		group: "cluster",
		summary: "Asks every member how it is, and tells what each answered. " +
			"It needs no leader, and takes about a second when a member does not answer.",
		answer: answer{
			kind: listed, status: http.StatusOK, shape: nodesShape, list: "nodes", says: "all members",
		},
	},
	{
		method: http.MethodGet, pattern: "/v1/rates", id: "getRates", command: "COORDD.RATES",
		group:   "cluster",
		summary: "Tells what the cluster did in each of the last 300 seconds.",
		answer:  answer{status: http.StatusOK, shape: ratesShape, says: "seconds and their counts"},
	},
	{
		method: http.MethodGet, pattern: "/v1/user", id: "getUser", command: "COORDD.WHOAMI",
		group:   "cluster",
		summary: "Tells whom this request acts for, and what that user may do.",
		answer:  answer{status: http.StatusOK, shape: userShape, says: "the user"},
	},
	{
		method: http.MethodPost, pattern: "/v1/leadership/transfer", id: "transferLeadership",
		command: "COORDD.TRANSFER", group: "cluster", operators: true,
		summary: "Hands leadership of the cluster to a voter that has caught up; for operators.",
		fields: []field{{
			name: "to", in: inBody, least: 1, most: maxNodeID,
			about: "id of the node; the leader chooses when it is not given",
		}},
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "another node leads"},
	},
}

var (
	nodeShape = &shape{"Node", "A member, and how it is. What only its own answer could tell is " +
		"empty, 0 or false when it does not answer.", []property{
		{name: "node_id", about: "id of the node"},
		{name: "voter", is: aFlag, about: "it votes"},
		{name: "leader", is: aFlag, about: "it leads, as the node knows that was asked"},
		{name: "self", is: aFlag, about: "it is the node that was asked"},
		{name: "peer_address", about: "where other nodes reach it"},
		{name: "redis_address", about: "where Redis clients reach it, empty when it is not known"},
		{name: "http_address", about: "where HTTP clients reach it, empty when it is not known"},
		{name: "gossip", about: "alive, suspect, dead, left or unknown, as gossip sees it"},
		{name: "answers", is: aFlag, about: "it told its status"},
		{name: "problem", about: "why it did not, else empty"},
		{name: "round_trip_us", is: aNumber, about: "how long its answer took, in microseconds"},
		{name: "role", about: "leader, follower, candidate, waiting or stopped, or empty"},
		{name: "ready", is: aFlag, about: "it can serve"},
		{name: "ready_reason", about: "why it cannot"},
		{name: "term", is: aNumber, about: "Raft term in which it is"},
		{name: "commit_index", is: aNumber, about: "highest log index that it knows as committed"},
		{name: "applied_index", is: aNumber, about: "highest log index that it has run"},
		{name: "last_index", is: aNumber, about: "highest index in its log"},
		{name: "uptime_ms", is: aNumber, about: "milliseconds since it started"},
		{name: "version", about: "of its program"},
		{name: "host", about: "host name of its machine, empty when it is not known"},
		{name: "zone", about: "its failure domain, empty when it is not known"},
	}}
	nodesShape = &shape{"NodeList", "The members of the cluster.", []property{
		{name: "nodes", is: objects, of: nodeShape, about: "in the order of the configuration"},
	}}
	secondShape = &shape{"Second", "What the log did in one second.", []property{
		{name: "at_ms", is: aNumber, about: "replicated instant at which the second began"},
		{name: "commands", is: aNumber, about: "commands in the log, renewals included"},
		{name: "grants", is: aNumber, about: "names that got an owner"},
		{name: "releases", is: aNumber, about: "owners that gave a name back"},
		{name: "losses", is: aNumber, about: "owners that lost a name: by expiry, by force, or with " +
			"their session"},
		{name: "queued", is: aNumber, about: "acquires that began to wait"},
		{name: "timeouts", is: aNumber, about: "waits that ended without a grant"},
	}}
	ratesShape = &shape{"Rates", "What the log did lately.", []property{
		{name: "now_ms", is: aNumber, about: "replicated instant of the last entry"},
		{name: "seconds", is: objects, of: secondShape,
			about: "those in which anything happened, oldest first"},
	}}
	userShape = &shape{"User", "Whom a request acts for.", []property{
		{name: "name", about: "name of the user; default where there are no users"},
		{name: "operator", is: aFlag, about: "may change the cluster, and end what others hold"},
		{name: "password", is: aFlag, about: "there are users, so requests need a name and password"},
	}}
)
