package rest

import (
	"net/http"

	"github.com/coordd/coordd/fsm/command"
)

// How the document says what ids look like: a log index, and the place in its entry.
const (
	idPattern     = "^[1-9][0-9]{0,18}-(0|[1-9][0-9]{0,8})$"
	holdPattern   = "^[1-9][0-9]{0,18}(-(0|[1-9][0-9]{0,8}))?$" // or the token alone
	cursorPattern = "^([A-Za-z0-9_-]{4})*([A-Za-z0-9_-]{2,3})?$"
	afterPattern  = `^(\$|[0-9]{1,19}-(0|[1-9][0-9]{0,8}))$`
)

// Fields that many routes have.
var (
	fName = field{name: "name", in: inPath, least: 1, most: command.MaxNameBytes,
		about: "name of the lock"}
	fID     = field{name: "id", in: inPath, pattern: idPattern, about: "id of the session"}
	fSecret = field{name: SecretHeader, in: inHeader, kind: secret, required: true,
		about: "the secret that was returned when the session was opened"}
	fSession = field{
		name: "session", in: inBody, kind: sessionID, option: "SESSION", pattern: idPattern,
		about: "id of your session; its secret goes into the header " + SecretHeader,
	}
	fOwner = field{name: "owner", in: inBody, option: "OWNER", most: command.MaxOwnerBytes,
		about: "owner within the session; owners exclude each other. Without a session it is only " +
			"a label, of which an acquire with an Idempotency-Key keeps 232 bytes"}
	fRequest = field{name: "request", in: inBody, kind: number, option: "REQUEST", least: 1, most: maxSafe,
		with: []string{"session"},
		about: "number of this request in its session; a retry with the same number takes effect " +
			"once and gets the same response"}
	fLow = field{
		name: "low", in: inBody, kind: number, option: "LOW", most: maxSafe,
		with:  []string{"request"},
		about: "acknowledges the responses to all request numbers up to this one",
	}
	fHold = field{
		name: "hold", in: inBody, required: true, pattern: holdPattern,
		about: "the waiter ID of the grant, or the token of an exclusive lock, as a string",
	}
	fReason = field{name: "reason", in: inBody, option: "REASON", required: true, least: 1,
		most: command.MaxReasonBytes, about: "the reason, which is recorded in the history"}
	fAtOnce = field{name: "now", in: inBody, kind: flag, option: "NOW",
		about: "take effect immediately; only fencing tokens then protect the data"}
	fCursor = field{
		name: "cursor", in: inQuery, kind: cursorText, option: "CURSOR",
		pattern: cursorPattern, about: "cursor of the previous page",
	}
	fCount = field{
		name: "count", in: inQuery, kind: number, option: "COUNT", least: 1,
		most: command.MaxListCount, about: "rows per page, 100 by default",
	}
	fMatch = field{name: "match", in: inQuery, option: "MATCH", about: "glob pattern"}
)

// maxSafe is the largest whole number that every reader of JSON holds exactly.
const maxSafe = 1<<53 - 1

// required makes a field one that must be there.
func required(f field) field {
	f.required = true
	return f
}

var sessionRoutes = []*route{
	{method: http.MethodPost, pattern: "/v1/sessions", id: "openSession", command: "SESSION.OPEN", group: "sessions",
		summary: "Opens a session, which owns locks and expires if it is not renewed within its TTL.",
		fields: []field{
			{name: "ttl_ms", in: inBody, kind: number, option: "PX", least: command.MinSessionTTL,
				most: command.MaxSessionTTL, about: "TTL in milliseconds, 10000 by default"},
			{name: "early_ms", in: inBody, kind: number, option: "EARLY", least: command.MinEarlyEnd, most: command.MaxSessionTTL,
				about: "milliseconds without a renewal after which the session may expire early, if " +
					"gossip reports its client as dead"},
			{name: "name", in: inBody, option: "NAME", most: command.MaxClientNameBytes,
				about: "human-readable name of the client"},
			{name: "meta", in: inBody, option: "META", most: command.MaxMetadataBytes,
				about: "metadata that other clients can read"},
		}, answer: answer{status: http.StatusCreated, shape: openedShape, says: "the session, with its secret"}},
	{method: http.MethodGet, pattern: "/v1/sessions", id: "listSessions", command: "SESSION.LIST", group: "sessions",
		summary: "Lists sessions, a page at a time.",
		fields: []field{fCursor, fCount,
			{name: "match", in: inQuery, option: "MATCH", about: "glob pattern for client names"},
			{name: "all", in: inQuery, kind: flag, option: "ALL",
				about: "include the sessions of nodes"},
			fOrigins},
		answer: answer{status: http.StatusOK, shape: sessionListShape, says: "a page of sessions"}},
	{method: http.MethodGet, pattern: "/v1/sessions/{id}", id: "getSession", command: "SESSION.INFO", group: "sessions",
		summary: "Returns the locks that a session holds and waits for.", fields: []field{fID, fOrigins},
		answer: answer{status: http.StatusOK, shape: sessionInfoShape, says: "the session"}},
	{
		method: http.MethodPost, pattern: "/v1/sessions/{id}/renew",
		id: "renewSession", command: "SESSION.RENEW", group: "sessions",
		summary: "Renews a session with all its locks. It also returns and acknowledges lost locks.",
		fields: []field{fID, fSecret,
			{
				name: "acknowledge", in: inBody, kind: allAfter, option: "ACK",
				pattern: idPattern, most: command.MaxAcknowledgements,
				about: "waiter IDs of the lost locks whose work has stopped",
			}},
		answer: answer{status: http.StatusOK, shape: renewedShape, says: "the session's new deadline, and its losses"}},
	{method: http.MethodDelete, pattern: "/v1/sessions/{id}", id: "closeSession", command: "SESSION.CLOSE", group: "sessions",
		summary: "Closes a session and releases all its locks. It also succeeds if the session has " +
			"already ended.", fields: []field{fID, fSecret},
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "the session has ended"}},
	{method: http.MethodPost, pattern: "/v1/sessions/{id}/kill", id: "killSession", command: "SESSION.KILL", group: "sessions", operators: true,
		summary: "Ends another client's session; for operators.",
		fields:  []field{fID, fReason, fAtOnce},
		answer:  answer{status: http.StatusOK, shape: killedShape, says: "when its holds end"}},
}
