package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/internal/errorhelp"
	"github.com/coordd/coordd/transport/resp/wire"
)

// problem is an error as it is answered, in the form of RFC 9457 with members of our own.
type problem struct {
	Title    string          `json:"title"`
	Status   int             `json:"status"`
	Code     string          `json:"code"`
	Definite bool            `json:"definite"`
	Retry    transport.Retry `json:"retry"`
	Message  string          `json:"message"`
	Details  json.RawMessage `json:"details,omitempty"`

	allow     string // for the header Allow
	challenge string // for the header WWW-Authenticate
}

// WriteProblem answers a request about the node itself with an error in the shape of this API.
func WriteProblem(w http.ResponseWriter, outcome transport.Outcome, message string) {
	p := ofRow(outcome, "%s", message)
	p.allow, p.challenge = w.Header().Get("Allow"), w.Header().Get("WWW-Authenticate")
	p.write(w)
}

// ProblemType is the content type of errors.
const ProblemType = "application/problem+json"

// ofCode makes the problem of a code of the error table.
func ofCode(code command.Code, format string, values ...any) *problem {
	return ofRow(transport.OutcomeOf(code), format, values...)
}

// ofRow makes the problem of a row of the error table.
func ofRow(outcome transport.Outcome, format string, values ...any) *problem {
	return &problem{Title: outcome.Meaning, Status: outcome.Status, Code: outcome.Name, Definite: outcome.Definite, Retry: outcome.Retry, Message: fmt.Sprintf(format, values...)}
}

// problemOf makes the problem of an error that a native command was answered with.
func problemOf(reply command.Reply) *problem {
	if reply.Code == command.CodeUnknownOutcome {
		return ofCode(reply.Code, "the command may have run or may still run; resend it with the "+
			"same session and request number, or check its effect before you retry")
	}
	sentence, details := wire.SplitDetails(errorhelp.ForHTTP(reply))
	_, rest, _ := strings.Cut(string(sentence), " ") // the first word stands for the code
	p := ofCode(reply.Code, "%s", rest)
	p.Details = details
	if errorhelp.IsOversized(reply) {
		p.Retry = transport.RetryNever
	}
	return p
}

// write answers with the problem.
func (p *problem) write(w http.ResponseWriter) {
	body, err := json.Marshal(p)
	if err != nil { // only details could fail, and they were looked at
		ofRow(transport.Internal, "the error %s could not be encoded", p.Code).write(w)
		return
	}
	header := w.Header()
	header.Set("Content-Type", ProblemType)
	header.Set("Cache-Control", "no-store")
	switch {
	case p.allow != "":
		header.Set("Allow", p.allow)
	case p.Status == http.StatusUnauthorized:
		header.Set("WWW-Authenticate", p.challenge)
	case p.Retry == transport.RetryNever: // some clients retry whenever they see Retry-After
	case p.Status == http.StatusTooManyRequests, p.Status == http.StatusServiceUnavailable:
		header.Set("Retry-After", "1")
	}
	w.WriteHeader(p.Status)
	_, _ = w.Write(append(body, '\n')) // a client that went away is its own affair
}
