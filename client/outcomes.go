package client

import (
	"errors"
	"strings"

	"github.com/coordd/coordd/transport/resp/wire"
)

// outcome is what the client concludes from an error reply. Every decision to repeat a request or
// to end a loop is derived from it, for handshakes as for other requests.
type outcome struct {
	definite bool // nothing happened and nothing will

	// At most one of these is set. With none, the reply is the cluster's final answer.
	again  bool // the node cannot serve now, so the request goes to the next one
	later  bool // the node serves, and may accept the same request after a pause
	anew   bool // this request is over, but a new one may succeed
	denied bool // the request was not run, and will not be until the user's rights change
}

func (o outcome) temporary() bool { return o.again || o.later || o.anew }

// outcomes is the part of the service's error table that a client acts on, by the first word of an error. A test holds it against the table
// itself, which lies on the server's side and is not linked here.
var outcomes = map[string]outcome{
	"ERR":         {definite: true},
	"WRONGTYPE":   {definite: true},
	"LOCKED":      {definite: true},
	"HELD":        {definite: true},
	"DONE":        {definite: true},
	"NOTHELD":     {definite: true},
	"NOSESSION":   {definite: true},
	"STALE":       {definite: true},
	"LIMIT":       {definite: true},
	"EXECABORT":   {definite: true},
	"NOSCRIPT":    {definite: true},
	"TIMEOUT":     {definite: true, anew: true},
	"CANCELLED":   {definite: true, anew: true},
	"LOADING":     {definite: true, again: true},
	"UNKNOWN":     {anew: true},
	"NOAUTH":      {definite: true, denied: true},
	"WRONGPASS":   {definite: true, denied: true},
	"BUSY":        {definite: true, again: true},
	"CONFLICT":    {definite: true},
	"DEADLOCK":    {definite: true},
	"NOCANDIDATE": {definite: true},
	"TOOOLD":      {definite: true},
	"NOPOOL":      {definite: true},
	"POOLEXISTS":  {definite: true},
	"POOLBUSY":    {definite: true},
	"NOWORKER":    {definite: true},
	"WORKERBUSY":  {definite: true},
	"NOPERM":      {definite: true, denied: true},
	"NOPROTO":     {definite: true},
	"NOTBUSY":     {definite: true},
	"OOM":         {definite: true, later: true},
	"QUOTA":       {definite: true, later: true},
}

// outcomeOf judges an error of the cluster. A code word that this build does not know counts as indefinite, which is always safe.
func outcomeOf(err wire.ReplyError) outcome {
	switch code, text := err.Code(), string(err); {
	case strings.HasPrefix(text, "ERR max number of clients"):
		return outcome{definite: true, again: true}
	case code == "LIMIT" && strings.Contains(text, "which is the limit"):
		// A queue or a table is full. The other limits are on the size of the request.
		return outcome{definite: true, anew: true}
	default:
		return outcomes[code]
	}
}

// classify returns the outcome of the error reply within err. replied is false if there is none.
func classify(err error) (o outcome, replied bool) {
	refused, replied := errors.AsType[*ServerError](err)
	if !replied {
		return outcome{}, false
	}
	return outcomeOf(wire.ReplyError(refused.Text)), true
}

// isTemporaryRefusal reports whether a node refused a request for a reason that passes.
func isTemporaryRefusal(err error) bool {
	o, _ := classify(err)
	return o.temporary()
}

// isFinalRefusal reports whether a node refused a request for a reason that waiting does not fix.
func isFinalRefusal(err error) bool {
	o, replied := classify(err)
	return replied && !o.temporary()
}

// isTemporary reports whether a request that failed may succeed later.
func isTemporary(err error) bool { return isUnreachable(err) || isTemporaryRefusal(err) }

// isDenied reports whether a request was refused for the user's credentials or permissions.
func isDenied(err error) bool {
	o, _ := classify(err)
	return o.denied
}

// cannotServe reports whether an answer asks the client to try another node.
func cannotServe(answer wire.Value) bool {
	return answer.Type == wire.Error && outcomeOf(wire.ReplyError(answer.Text)).again
}

// isLoggedOut reports whether a node has revoked the login of a connection. A new login may
// succeed.
func isLoggedOut(answer wire.Value) bool {
	return answer.Type == wire.Error && wire.ReplyError(answer.Text).Code() == "NOAUTH"
}

// isAnswer reports whether the result of a release or cancel makes another attempt pointless.
func isAnswer(err error) bool {
	o, _ := classify(err)
	return err == nil ||
		o.definite && !isTemporary(err) && !isWindowFull(err) && !hasCode(err, "NOAUTH")
}
