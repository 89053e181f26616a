package rest

import (
	"net"
	"net/http"
	"strings"

	"github.com/coordd/coordd/transport"
)

// Challenge returns the WWW-Authenticate header for a 401 response. For requests from scripts it
// names a scheme that browsers do not know. Otherwise the browser would prompt for a password and
// attach it to every later request, including cross-site ones.
func Challenge(r *http.Request) string {
	if strings.EqualFold(r.Header.Get("X-Requested-With"), "XMLHttpRequest") {
		return `X-Basic realm="coordd"`
	}
	return `Basic realm="coordd"`
}

var crossOrigin http.CrossOriginProtection

// checkOrigin rejects cross-origin browser requests that change state. Other clients are not
// affected.
func (a *API) checkOrigin(r *http.Request) *problem {
	if err := crossOrigin.Check(r); err != nil {
		return ofRow(transport.CrossOrigin, "cross-origin request rejected: %v", err)
	}
	if safe(r.Method) || r.Header.Get("Origin") == "" || a.requiresAuth() || !arrivedOnLoopback(r) ||
		isRebindSafeHost(r.Host) {
		return nil
	}
	// With DNS rebinding, another site can point its name at this machine. Without authentication,
	// only the Host header reveals that.
	return ofRow(transport.CrossOrigin, "the page was loaded from %s, but this node has no users and "+
		"serves only its own machine: open it at localhost, or configure users", clipped(r.Host))
}

func safe(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// requiresAuth reports whether requests need credentials.
func (a *API) requiresAuth() bool {
	return a.config.Native == nil || a.config.Native.Anonymous() == nil
}

func arrivedOnLoopback(r *http.Request) bool {
	address, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && address.IP.IsLoopback()
}

// isRebindSafeHost reports whether the Host header is an IP address or a name that always resolves
// to this machine. No other site can control either.
func isRebindSafeHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.Trim(host, "[]"))
	return net.ParseIP(host) != nil || host == "localhost" || strings.HasSuffix(host, ".localhost")
}
