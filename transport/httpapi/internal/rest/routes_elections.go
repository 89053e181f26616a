package rest

import (
	"net/http"

	"github.com/coordd/coordd/fsm/command"
)

var (
	fValue = field{name: "value", in: inBody, option: "VALUE", most: command.MaxHoldMetadataBytes,
		about: "value that the leader publishes"}
	fElect = field{name: "name", in: inPath, least: 1, most: command.MaxNameBytes, about: "name of the election, which is a lock of that name"}
)

var electionRoutes = []*route{
	{method: http.MethodGet, pattern: "/v1/elections/{name}", id: "getLeader", command: "ELECTION.LEADER", group: "elections",
		summary: "Returns the current leader, or null if there is none.", fields: []field{fElect},
		answer: answer{status: http.StatusOK, shape: leaderShape, says: "the leader, or null"}},
	{method: http.MethodGet, pattern: "/v1/elections/{name}/candidates", id: "listCandidates", command: "ELECTION.CANDIDATES", group: "elections",
		summary: "Lists the waiting candidates in queue order.", fields: []field{fElect},
		answer: answer{kind: listed, status: http.StatusOK, shape: candidatesShape, list: "candidates", says: "candidates"}},
	{method: http.MethodPost, pattern: "/v1/elections/{name}/campaign", id: "campaign", command: "ELECTION.CAMPAIGN", group: "elections",
		summary: "Becomes the leader of an election, or joins its queue.",
		fields:  append(append([]field{fElect, fValue, required(fSession), fOwner}, fWait...), fNumbers...), answer: grantAnswer},
	{method: http.MethodPost, pattern: "/v1/elections/{name}/proclaim", id: "proclaim", command: "ELECTION.PROCLAIM", group: "elections",
		summary: "Changes the value that the leader publishes.", fields: append([]field{fElect, fHold,
			required(fValue), required(fSession), fOwner}, fNumbers...),
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "the change was applied"}},
	{method: http.MethodPost, pattern: "/v1/elections/{name}/resign", id: "resign", command: "ELECTION.RESIGN", group: "elections",
		summary: "Gives up leadership, so that the next candidate leads.",
		fields:  append([]field{fElect, fHold, required(fSession), fOwner}, fNumbers...),
		answer: answer{kind: counted, status: http.StatusOK, shape: releasedShape,
			says: "the remaining hold count"}},
	{method: http.MethodPost, pattern: "/v1/elections/{name}/transfer", id: "transfer", command: "ELECTION.TRANSFER", group: "elections",
		summary: "Transfers leadership to a particular waiting candidate.",
		fields: append([]field{fElect, fHold, {
			name: "to", in: inBody, option: "TO", required: true, least: 1,
			about: "the candidate: its waiter id or its owner",
		},
			required(fSession), fOwner}, fNumbers...),
		answer: answer{status: http.StatusOK, shape: transferredShape, says: "the next leader"}},
}
