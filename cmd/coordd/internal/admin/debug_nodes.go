package admin

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/internal/dial"
)

const (
	// debugTimeout bounds the request for one file, excluding the length of a CPU profile.
	debugTimeout = 10 * time.Second
	// maxDebugFileBytes is above the runtime's limit of 64 MiB for the stacks of all goroutines.
	maxDebugFileBytes = 128 << 20
)

var (
	errNoOperator    = errors.New("the user is not an operator")
	errNoHTTPAddress = errors.New("its HTTP port is off, unknown, or on the loopback address of " +
		"another machine; see --http")
)

// debugNode is one node, with what was collected from it.
type debugNode struct {
	name     string // the node ID, or else the address
	address  string // of the HTTP port; empty if it is not known
	files    []debugFile
	failures []error
	// clusterHosts are the hosts of the endpoints, any of which the node's certificate may name.
	clusterHosts []string
}

type debugFile struct {
	name    string
	content []byte
}

// directory returns the node's directory in the archive. A node ID may be any text.
func (n *debugNode) directory() string { return "node-" + url.QueryEscape(n.name) }

// findDebugNodes returns the nodes at the given HTTP ports. Without any, it returns all nodes that
// the endpoints know, including those that wait to become members.
func findDebugNodes(answers []nodeAnswer, ports []string) (nodes []*debugNode) {
	add := func(name, address string) {
		at := slices.IndexFunc(nodes, func(n *debugNode) bool { return n.name == name })
		if at < 0 {
			nodes = append(nodes, &debugNode{name: name, address: address})
		} else if nodes[at].address == "" {
			nodes[at].address = address
		}
	}
	for _, address := range ports {
		add(address, address)
	}
	for _, answer := range answers {
		status := answer.Status
		if status == nil || len(ports) > 0 {
			continue
		}
		add(status.NodeID, "")
		for _, member := range status.Members {
			add(member.NodeID, reachable(member.HTTPAddress, answer.Endpoint))
		}
		for _, node := range status.Gossip {
			if node.State == "alive" {
				add(node.NodeID, reachable(node.HTTPAddress, answer.Endpoint))
			}
		}
	}
	return nodes
}

// reachable returns an address that an endpoint has told, unless it is a loopback address of
// another machine. The password would go to an unrelated program on this machine.
func reachable(address, toldBy string) string {
	isLocal := func(address string) bool {
		host, _, _ := net.SplitHostPort(address)
		ip := net.ParseIP(host)
		return host == "" || host == "localhost" || ip.IsLoopback() || ip.IsUnspecified()
	}
	if isLocal(address) && !isLocal(toldBy) {
		return ""
	}
	return address
}

// collectDebug asks all nodes at once.
func collectDebug(
	ctx context.Context, where *remote.Flags, nodes []*debugNode, cpu time.Duration,
) error {
	login, err := where.DialOptions(0)
	if err != nil {
		return err
	}
	// The nodes of one process record their CPU profiles in turn.
	cpuWait := time.Duration(len(nodes)) * (cpu + time.Second)
	var hosts []string
	for _, address := range where.Endpoints.Values {
		host, _, _ := net.SplitHostPort(address)
		hosts = append(hosts, host)
	}
	var group sync.WaitGroup
	for _, node := range nodes {
		node.clusterHosts = hosts
		group.Go(func() { node.collect(ctx, login, cpu, cpuWait) })
	}
	group.Wait()
	return ctx.Err()
}

func (n *debugNode) collect(
	ctx context.Context, login endpoint.Options, cpu, cpuWait time.Duration,
) {
	if n.address == "" {
		n.failures = append(n.failures, errNoHTTPAddress)
		return
	}
	target, err := dial.Default.Resolve(ctx, n.address)
	if err != nil {
		n.failures = append(n.failures, err)
		return
	}
	type request struct {
		file, path string
		wait       time.Duration
	}
	requests := []request{
		{"stacks.txt", "/debug/stacks", 0}, // first, because it shows the node undisturbed
		{"goroutine.pprof", "/debug/pprof/goroutine", 0},
		{"heap.pprof", "/debug/pprof/heap", 0},
		{"settings.json", "/debug/settings", 0},
		{"version.json", "/version", 0},
		{"status.json", "/status", 0},
		{"metrics.txt", "/metrics", 0},
	}
	if cpu > 0 {
		path := fmt.Sprintf("/debug/pprof/profile?seconds=%.0f", math.Ceil(cpu.Seconds()))
		requests = append(requests, request{"cpu.pprof", path, cpuWait})
	}
	for i, request := range requests {
		content, err := fetch(ctx, target, login, request.path, debugTimeout+request.wait)
		if host := n.sharedHost(err); host != "" && login.TLS.ServerName == "" {
			login.TLS = login.TLS.Clone()
			login.TLS.ServerName = host
			content, err = fetch(ctx, target, login, request.path, debugTimeout+request.wait)
		}
		if err == nil {
			if request.path == "/metrics" {
				content = seriesOfJob.ReplaceAll(content, nil)
			}
			n.files = append(n.files, debugFile{request.file, content})
			continue
		}
		if _, down := errors.AsType[*url.Error](err); i == 0 && (down || errors.Is(err, errNoOperator)) {
			n.failures = append(n.failures, err)
			return
		}
		n.failures = append(n.failures, fmt.Errorf("%s: %w", request.file, err))
	}
}

// seriesOfJob matches the metrics that name a job. An archive is sent to others, and such a name
// can contain a customer's ID or address.
var seriesOfJob = regexp.MustCompile(`(?m)^coordd_job_\w+\{name=.*\n`)

// sharedHost returns the host of an endpoint that a certificate names, if err says that it lacks
// the node's own address. Identical instances have only their shared name in their certificate.
func (n *debugNode) sharedHost(err error) string {
	if wrong, ok := errors.AsType[x509.HostnameError](err); ok {
		for _, host := range n.clusterHosts {
			if wrong.Certificate.VerifyHostname(host) == nil {
				return host
			}
		}
	}
	return ""
}

// fetch reads one path from a node's HTTP port. The error is a *url.Error if no response arrived.
func fetch(
	ctx context.Context, target dial.Target, login endpoint.Options, path string,
	timeout time.Duration,
) ([]byte, error) {
	connect := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return target.Dial(ctx, login.TLS)
	}
	client := http.Client{
		Timeout: timeout,
		Transport: &http.Transport{
			DialContext: connect, DialTLSContext: connect, DisableKeepAlives: true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	base := url.URL{Scheme: "http", Host: target.Endpoint}
	if login.TLS != nil {
		base.Scheme = "https"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, base.String()+path, nil)
	if err != nil {
		return nil, err
	}
	if login.Password != "" {
		request.SetBasicAuth(cmp.Or(login.User, "default"), login.Password)
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	content, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxDebugFileBytes))
	switch response.StatusCode {
	case http.StatusOK:
		return content, err
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("%w (%s)", errNoOperator, response.Status)
	}
	return nil, fmt.Errorf("%s: %.200s", response.Status, content)
}
