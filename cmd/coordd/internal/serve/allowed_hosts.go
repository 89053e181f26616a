package serve

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/options"
)

// declareAllowedHosts adds --http-allowed-hosts to serve or dev.
func declareAllowedHosts(set *options.Set, hosts *options.List) {
	*hosts = options.List{Check: checkAllowedHost, Placeholder: "NAME,…"}
	set.Var(hosts, "http-allowed-hosts", "host names under which browsers may use a node that has "+
		"neither users nor TLS, besides localhost and the node's own address; * means all")
}

// checkAllowedHost rejects values that would never match a Host header.
func checkAllowedHost(text string) error {
	host := text
	if name, _, err := net.SplitHostPort(text); err == nil {
		host = name
	}
	if text != "*" && (host == "" || strings.ContainsAny(text, "*/ ")) {
		return fmt.Errorf("%q is not a host name such as coordd.example.com, or * for all", text)
	}
	return nil
}

// browserHosts returns --http-allowed-hosts and the node's own addresses. The console links to
// other nodes by their advertised addresses.
func (f *serveFlags) browserHosts() []string {
	hosts := append(slices.Clone(f.allowedHosts.Values), f.httpAddr.Value)
	if f.advertiseHTTPAddr.Value != "" {
		hosts = append(hosts, f.advertiseHTTPAddr.Value)
	}
	return hosts
}
