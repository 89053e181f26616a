package httpapi

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/peer/memnet"
	"github.com/coordd/coordd/transport/transporttest"
)

const testLimit = 8

// limitedPort is a server with testLimit connections. Its requests for the OpenAPI document and for
// CPU profiles wait until release is closed.
type limitedPort struct {
	*testing.T
	server  *Server
	network *memnet.Network
	release chan struct{}
	log     bytes.Buffer
}

func withLimitedPort(t *testing.T, test func(*limitedPort)) {
	synctest.Test(t, func(t *testing.T) {
		p := &limitedPort{T: t, network: memnet.New(), release: make(chan struct{})}
		node := connectorNode{Node: transporttest.NewNode(), connected: t.Context()}
		service := newService(t, native.Config{Node: node})
		defer service.Stop()
		p.server = NewServer(Config{
			Node: node, Metrics: prometheus.NewRegistry(), MaxConnections: testLimit,
			Native:   service,
			Logger:   slog.New(slog.NewTextHandler(&p.log, nil)),
			Settings: map[string]string{},
			Authorize: func(r *http.Request) bool {
				if strings.HasPrefix(r.URL.Path, "/openapi") || r.URL.Path == cpuProfilePath {
					<-p.release
				}
				return true
			},
		})
		listener, err := p.network.Host("node").Listen("node:80")
		p.check(err)
		served := make(chan error, 1)
		go func() { served <- p.server.Serve(listener) }()
		test(p)
		p.check(errors.Join(p.server.Shutdown(t.Context()), <-served))
	})
}

func (p *limitedPort) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *limitedPort) dial() net.Conn {
	conn, err := p.network.Host("client").Dial(p.Context(), "node:80")
	p.check(err)
	p.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (p *limitedPort) send(conn net.Conn, path string) net.Conn {
	_, err := io.WriteString(conn, "GET "+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n")
	p.check(err)
	return conn
}

// want reads a response, which must arrive within the default timeout of a Kubernetes probe.
func (p *limitedPort) want(conn net.Conn, status int) {
	p.Helper()
	p.check(conn.SetReadDeadline(time.Now().Add(time.Second)))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	p.check(err)
	_, err = io.Copy(io.Discard, response.Body)
	p.check(errors.Join(err, response.Body.Close()))
	if response.StatusCode != status {
		p.Errorf("the status is %d, want %d", response.StatusCode, status)
	}
}

func (p *limitedPort) wantCount(action string, want float64) {
	p.Helper()
	synctest.Wait()
	var metric dto.Metric
	p.check(p.server.limiter.limited.WithLabelValues(action).Write(&metric))
	if got := metric.GetCounter().GetValue(); got != want {
		p.Errorf("the metric counts %v as %s, want %v", got, action, want)
	}
	if lines := strings.Count(p.log.String(), "\n"); lines != 1 {
		p.Errorf("want one log line, not:\n%s", &p.log)
	}
}

func TestNewConnectionReplacesLongestIdle(t *testing.T) {
	withLimitedPort(t, func(p *limitedPort) {
		var idle []net.Conn
		for range testLimit {
			idle = append(idle, p.dial())
			p.want(p.send(idle[len(idle)-1], "/livez"), http.StatusOK)
			time.Sleep(minIdleTime)
		}
		p.want(p.send(idle[0], "/livez"), http.StatusOK)
		p.want(p.send(p.dial(), "/livez"), http.StatusOK)
		p.wantCount(actionClosed, 1)
		p.check(idle[1].SetReadDeadline(time.Now().Add(time.Second)))
		if _, err := idle[1].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			p.Errorf("the longest idle connection is not closed: %v", err)
		}
		p.want(p.send(idle[0], "/livez"), http.StatusOK)
		p.want(p.send(idle[2], "/livez"), http.StatusOK)
	})
}

func TestBurstOfKeepAliveClientsIsServed(t *testing.T) {
	withLimitedPort(t, func(p *limitedPort) {
		close(p.release)
		for range 10 * testLimit {
			p.want(p.send(p.dial(), "/openapi.json"), http.StatusOK)
		}
	})
}

func TestHealthCheckIsAnsweredWhileAllConnectionsWait(t *testing.T) {
	withLimitedPort(t, func(p *limitedPort) {
		var waiting []net.Conn
		for range testLimit {
			waiting = append(waiting, p.send(p.dial(), "/openapi.json"))
		}
		time.Sleep(2 * minIdleTime)
		for range 3 * testLimit {
			p.want(p.send(p.dial(), "/openapi.json"), http.StatusTooManyRequests)
			p.want(p.send(p.dial(), "/livez"), http.StatusOK)
			p.want(p.send(p.dial(), "/metrics"), http.StatusOK)
		}
		p.wantCount(actionRefused, 3*testLimit)
		close(p.release)
		for _, conn := range waiting {
			p.want(conn, http.StatusOK)
		}
		p.want(p.send(p.dial(), "/openapi.json"), http.StatusOK)
	})
}

func TestSilentConnectionsGiveWayToHealthCheck(t *testing.T) {
	withLimitedPort(t, func(p *limitedPort) {
		for range 2 * testLimit {
			p.dial()
		}
		time.Sleep(minIdleTime / 2)
		l := p.server.limiter
		l.mu.Lock()
		open := len(l.conns)
		l.mu.Unlock()
		if open != testLimit+l.reserve {
			p.Errorf("%d connections are open", open)
		}
		p.want(p.send(p.dial(), "/livez"), http.StatusOK)
	})
}

func TestWaitersLeaveConnectionsForOtherRequests(t *testing.T) {
	withLimitedPort(t, func(p *limitedPort) {
		for range 2 * testLimit {
			p.send(p.dial(), "/v1/events?block_ms=10000")
			synctest.Wait()
		}
		time.Sleep(3 * minIdleTime)
		p.want(p.send(p.dial(), "/v1/locks"), http.StatusOK)
	})
}

// The request waits in Authorize and has an invalid duration, because the profiler needs real time.
func TestCPUProfileIsNotClosedAsIdle(t *testing.T) {
	withLimitedPort(t, func(p *limitedPort) {
		profile := p.send(p.dial(), cpuProfilePath+"?seconds=0")
		for range 2 * testLimit {
			time.Sleep(minIdleTime)
			p.want(p.send(p.dial(), "/livez"), http.StatusOK)
		}
		close(p.release)
		p.want(profile, http.StatusBadRequest)
	})
}
