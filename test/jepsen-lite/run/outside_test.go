//go:build integration

package run

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/transport/resp/wire"
)

// listen serves each connection until the test ends.
func listen(t *testing.T, serve func(net.Conn)) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(connection)
		}
	}()
	return listener.Addr().String()
}

// node starts a cluster and returns the address of one node.
func node(t *testing.T) string {
	t.Helper()
	reached := clienttest.Start(t).Options()
	return listen(t, func(connection net.Conn) {
		defer connection.Close()
		upstream, err := reached.Dialer(context.Background(), reached.Endpoints[0])
		if err != nil {
			return
		}
		defer upstream.Close()
		go func() { _, _ = io.Copy(upstream, connection) }()
		_, _ = io.Copy(connection, upstream)
	})
}

// fakeNode returns the address of a server that replies to INFO with info, and to everything else
// with OK.
func fakeNode(t *testing.T, info string) string {
	t.Helper()
	return listen(t, func(connection net.Conn) {
		defer connection.Close()
		// A request is an array, so the reply parser can read it.
		requests := wire.NewReplies(connection, wire.ReplyLimits{})
		for {
			request, err := requests.Read()
			if err != nil {
				return
			}
			answer := wire.AppendStatus(nil, "OK")
			if string(request.Elements[0].Text) == "INFO" {
				answer = wire.AppendBulk(nil, info)
			}
			_, _ = connection.Write(answer)
		}
	})
}

func TestBadEndpointIsReportedWithinFiveSeconds(t *testing.T) {
	good := node(t)
	redis := fakeNode(t, "redis_version:8.0.0\r\n")
	other := fakeNode(t, "cluster_id:another\r\ncluster_name:coordd\r\n")
	silent := listen(t, func(net.Conn) {})
	closed := listen(t, func(connection net.Conn) { _ = connection.Close() })
	page := listen(t, func(connection net.Conn) {
		_, _ = io.WriteString(connection, "HTTP/1.1 400 Bad Request\r\n\r\n")
	})
	for name, c := range map[string]struct {
		endpoints []string
		named     []string
	}{
		"all answer":          {[]string{good, good}, nil},
		"one does not":        {[]string{good, silent}, []string{silent}},
		"two do not":          {[]string{closed, good, silent}, []string{silent, closed}},
		"an HTTP port":        {[]string{page}, []string{page}},
		"two clusters as one": {[]string{good, other}, []string{"different clusters"}},
		"a Redis server":      {[]string{redis}, []string{redis}},
		"an unused port":      {[]string{"127.0.0.1:1"}, []string{"127.0.0.1:1"}},
	} {
		r := runWith(t, Plan{Endpoints: c.endpoints}, &countingNetwork{})
		begin := time.Now()
		err := r.probeEndpoints(t.Context())
		if took := time.Since(begin); took > 5*time.Second {
			t.Errorf("%s: it took %v", name, took)
		}
		if (err == nil) != (c.named == nil) {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, one := range c.named {
			if !strings.Contains(err.Error(), one) {
				t.Errorf("%s: %q is not named: %v", name, one, err)
			}
		}
		if err != nil && c.named[0] != "different clusters" && strings.Contains(err.Error(), good) {
			t.Errorf("%s: the good endpoint is named, too: %v", name, err)
		}
	}
}

func TestExternalPlanValidation(t *testing.T) {
	for name, change := range map[string]func(*Plan){
		"a port is missing":         func(p *Plan) { p.Endpoints = []string{"10.0.0.1"} },
		"a port is a word":          func(p *Plan) { p.Endpoints = []string{"10.0.0.1:redis"} },
		"a command without cluster": func(p *Plan) { p.NemesisCommands = []string{"./cut.sh"} },
		"an empty command": func(p *Plan) {
			p.Endpoints, p.NemesisCommands = []string{"n1:7379"}, []string{" "}
		},
		"HTTP ports alone": func(p *Plan) { p.HTTPEndpoints = []string{"n1:7480"} },
	} {
		plan := Default()
		change(&plan)
		if err := plan.Validate(); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	plan := Default()
	plan.Endpoints, plan.NemesisCommands = []string{"n1:7379", "[::1]:7379"}, []string{"./cut.sh n2"}
	if err := plan.Validate(); err != nil {
		t.Error(err)
	}
}
