package rest

import (
	"net/http"
)

// maxNodeID is the maximum length of a node ID, in bytes.
const maxNodeID = 64

// clusterRoutes are the routes for operators and the console.
var clusterRoutes = []*route{
	{
		method: http.MethodGet, pattern: "/v1/nodes", id: "listNodes", command: "COORDD.NODES",
		group: "cluster",
		summary: "Returns the status of every member. " +
			"It needs no leader, and takes about a second if a member does not respond.",
		answer: answer{
			kind: listed, status: http.StatusOK, shape: nodesShape, list: "nodes", says: "all members",
		},
	},
	{
		method: http.MethodGet, pattern: "/v1/rates", id: "getRates", command: "COORDD.RATES",
		group:   "cluster",
		summary: "Returns activity counts for each of the last 300 seconds.",
		answer:  answer{status: http.StatusOK, shape: ratesShape, says: "seconds and their counts"},
	},
	{
		method: http.MethodGet, pattern: "/v1/user", id: "getUser", command: "COORDD.WHOAMI",
		group:   "cluster",
		summary: "Returns the authenticated user and its permissions.",
		answer:  answer{status: http.StatusOK, shape: userShape, says: "the user"},
	},
	{
		method: http.MethodPost, pattern: "/v1/leadership/transfer", id: "transferLeadership",
		command: "COORDD.TRANSFER", group: "cluster", operators: true,
		summary: "Transfers leadership to a voter that has caught up; for operators.",
		fields: []field{{
			name: "to", in: inBody, least: 1, most: maxNodeID,
			about: "id of the target node; if omitted, the leader chooses",
		}},
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "another node is the leader"},
	},
}

var (
	nodeShape = &shape{"Node", "A member and its status. Fields that the member reports itself are " +
		"empty, 0 or false if it does not respond.", []property{
		{name: "node_id", about: "id of the node"},
		{name: "voter", is: aFlag, about: "whether it is a voter"},
		{name: "leader", is: aFlag, about: "whether the queried node sees it as the leader"},
		{name: "self", is: aFlag, about: "whether it is the queried node"},
		{name: "peer_address", about: "address for other nodes"},
		{name: "redis_address", about: "address for Redis clients, empty if unknown"},
		{name: "http_address", about: "address for HTTP clients, empty if unknown"},
		{name: "gossip", about: "gossip state: alive, suspect, dead, left or unknown"},
		{name: "answers", is: aFlag, about: "whether it responded"},
		{name: "problem", about: "why it did not respond, otherwise empty"},
		{name: "round_trip_us", is: aNumber, about: "response time, in microseconds"},
		{name: "role", about: "leader, follower, candidate, waiting or stopped, or empty"},
		{name: "ready", is: aFlag, about: "whether it can serve requests"},
		{name: "ready_reason", about: "why it is not ready"},
		{name: "term", is: aNumber, about: "its current Raft term"},
		{name: "commit_index", is: aNumber, about: "highest log index that it knows is committed"},
		{name: "applied_index", is: aNumber, about: "highest log index that it has applied"},
		{name: "last_index", is: aNumber, about: "highest index in its log"},
		{name: "uptime_ms", is: aNumber, about: "milliseconds since it started"},
		{name: "version", about: "its coordd version"},
		{name: "host", about: "host name of its machine, empty if unknown"},
		{name: "zone", about: "its failure domain, empty if unknown"},
		{name: "users_differ_from", is: manyTexts, about: "members that have other users in their files"},
		{name: "problems", is: manyTexts, about: "faults in its files, certificates or gossip"},
		{name: "warnings", is: manyTexts, about: "certificates that expire within 30 days"},
		{name: "wanted_voters", is: aNumber, rare: true, about: "its setting voters; absent without it"},
		{name: "may_found", is: aFlag, rare: true,
			about: "whether it has the setting bootstrap-expect; absent without voters"},
	}}
	nodesShape = &shape{"NodeList", "The members of the cluster.", []property{
		{name: "nodes", is: objects, of: nodeShape, about: "in the order of the configuration"},
	}}
	secondShape = &shape{"Second", "Activity counts for one second.", []property{
		{name: "at_ms", is: aNumber, about: "start of the second in cluster time"},
		{name: "commands", is: aNumber, about: "commands in the log, renewals included"},
		{name: "grants", is: aNumber, about: "locks granted and Redis keys created"},
		{name: "releases", is: aNumber, about: "holds released by their owner"},
		{name: "losses", is: aNumber, about: "holds lost by expiry, by force or with " +
			"their session"},
		{name: "queued", is: aNumber, about: "acquires that started to wait"},
		{name: "timeouts", is: aNumber, about: "waits that timed out"},
	}}
	ratesShape = &shape{"Rates", "Recent activity.", []property{
		{name: "now_ms", is: aNumber, about: "cluster time of the last entry"},
		{name: "seconds", is: objects, of: secondShape,
			about: "seconds with any activity, oldest first"},
	}}
	userShape = &shape{"User", "The user of a request.", []property{
		{name: "name", about: "name of the user; default if no users are configured"},
		{name: "operator", is: aFlag, about: "may change the cluster and end others' holds"},
		{name: "password", is: aFlag, about: "whether requests need a name and password"},
	}}
)
