package rest

import (
	"fmt"
	"net"
	"net/http"
	"slices"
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

// checkOrigin rejects cross-origin browser requests that change state, and all browser requests
// under a foreign host name. Other clients are not affected.
func (a *API) checkOrigin(r *http.Request) *problem {
	if err := crossOrigin.Check(r); err != nil {
		return ofRow(transport.CrossOrigin, "cross-origin request rejected: %v", err)
	}
	if err := a.CheckHost(r); err != nil {
		return ofRow(transport.CrossOrigin, "%v", err)
	}
	return nil
}

// CheckHost returns an error if a browser has reached a node without users under a host name that
// is not allowed. With DNS rebinding, a web site can point its own name at the node, and only the
// Host header reveals that. With TLS, the certificate would not match that name.
func (a *API) CheckHost(r *http.Request) error {
	if r.TLS != nil || a.requiresAuth() || !fromBrowser(r) {
		return nil
	}
	host := hostName(r.Host)
	allows := func(allowed string) bool { return allowed == "*" || hostName(allowed) == host }
	if isRebindSafeHost(host) || slices.ContainsFunc(a.config.AllowedHosts, allows) {
		return nil
	}
	return fmt.Errorf("this node has no users, so it does not serve browsers under the host name "+
		"%s, which could belong to another web site; open it by its IP address or as localhost, "+
		"add the name to --http-allowed-hosts if it is yours, or configure users", clipped(host))
}

// fromBrowser reports whether a request may have come from a web page. A same-origin GET over plain
// HTTP has neither Origin nor Sec-Fetch-* headers, and the page can suppress Referer. It can change
// the value of Accept-Language and, in some browsers, of User-Agent, but it cannot remove them.
func fromBrowser(r *http.Request) bool {
	has := func(name string) bool { return len(r.Header.Values(name)) > 0 }
	// Node.js' fetch sends Accept-Language and Sec-Fetch-Mode. A page cannot set the latter, and a
	// browser sends it only together with Sec-Fetch-Site.
	return has("Origin") || has("Sec-Fetch-Site") ||
		has("Accept-Language") && !has("Sec-Fetch-Mode") ||
		strings.Contains(r.UserAgent(), "Gecko") // as in the default of every browser engine
}

func safe(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// requiresAuth reports whether requests need credentials.
func (a *API) requiresAuth() bool {
	return a.config.Native.Anonymous() == nil
}

// hostName returns the host of HOST or HOST:PORT, in lower case and without a final dot.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// isRebindSafeHost reports whether a host is an IP address or a name that always resolves to this
// machine. No other site can control either.
func isRebindSafeHost(host string) bool {
	return net.ParseIP(host) != nil || host == "localhost" || strings.HasSuffix(host, ".localhost")
}
