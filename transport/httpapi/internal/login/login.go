// Package login authenticates the requests of all HTTP routes.
package login

import (
	"net/http"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// Required is the error text for a request without valid credentials.
const Required = "authenticate with the HTTP basic credentials of a coordd user, or with a " +
	"client certificate"

// Check returns nil if authorize accepts the request. Otherwise it returns NOAUTH, or LOADING if
// the credentials may be those of a user that the node has not loaded yet. service may be nil.
func Check(
	r *http.Request, service *native.Service, authorize func(*http.Request) bool,
) *command.Reply {
	var loading *command.Reply
	if service != nil && r.Header.Get("Authorization") != "" {
		loading = service.CheckUsersLoaded(r.Context()) // first, because they may load meanwhile
	}
	switch {
	case authorize(r):
		return nil
	case loading != nil:
		return loading
	}
	return new(command.Errorf(command.CodeNoAuth, Required))
}
