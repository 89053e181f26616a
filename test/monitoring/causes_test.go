package monitoring

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/respclient"
)

// world is the set of nodes that Prometheus monitors.
type world struct {
	t       *testing.T
	binary  string
	group   *process.Group
	cluster *localcluster.Cluster
	// Each limit has its own node. A deleted list is freed in steps, so one node could not be
	// emptied and filled again reliably.
	sizeLimited, memoryLimited guardedNode
}

// guardedNode is a single-node cluster with a user and TLS.
type guardedNode struct{ name, redisAddr, httpAddr string }

const replyTimeout = 15 * time.Second

func dial(address string) (*respclient.Conn, error) {
	return respclient.Dial(address, replyTimeout)
}

// use runs clients that acquire locks, wait, time out and let locks expire, until ctx ends.
func (w *world) use(ctx context.Context) *sync.WaitGroup {
	var users sync.WaitGroup
	for i, commands := range [][]string{
		{"SET shop:7 me NX PX 2000", "DEL shop:7", "SET shop:8 me NX PX 20"},
		{"LOCK.ACQUIRE shop:9 PX 2000 WAIT 2000", "LOCK.RELEASE shop:9"},
		{"LOCK.ACQUIRE shop:9 PX 2000 WAIT 2000", "LOCK.RELEASE shop:9"},
		{"LOCK.ACQUIRE shop:hot PX 60 WAIT 2000"},
		{"LOCK.ACQUIRE shop:hot PX 60 WAIT 20"},
	} {
		users.Go(func() {
			for ctx.Err() == nil {
				c, err := dial(w.cluster.Nodes[i%len(w.cluster.Nodes)].RedisAddr)
				for err == nil && ctx.Err() == nil {
					_, err = c.DoLines(commands...)
					time.Sleep(5 * time.Millisecond)
				}
				if c != nil {
					c.Close()
				}
				time.Sleep(50 * time.Millisecond)
			}
		})
	}
	return &users
}

// startGuarded starts a node with a user, a limit flag and a certificate that expires in a week.
func (w *world) startGuarded(name, limit string) guardedNode {
	w.t.Helper()
	folder := w.t.TempDir()
	w.run("cert", "--days", "7", "--dir", folder, "127.0.0.1")
	var addresses [2]string
	for i := range addresses {
		var err error
		if addresses[i], err = freeport.Address(); err != nil {
			w.t.Fatal(err)
		}
	}
	node := filepath.Join(folder, "127.0.0.1")
	_, err := w.group.Start(process.Spec{Name: name, Path: w.binary, Args: []string{"serve",
		"--data-dir", filepath.Join(folder, "data"), "--bootstrap-expect", "1", "--gossip-addr", "off",
		"--peer-addr", "127.0.0.1:0", "--redis-addr", addresses[0], "--http-addr", addresses[1],
		"--tls-cert", filepath.Join(node, "server.pem"), "--tls-key", filepath.Join(node, "server.key"),
		"--user", "metrics:secret", "--operator", "operator:secret", limit}})
	if err != nil {
		w.t.Fatal(err)
	}
	return guardedNode{name: name, redisAddr: addresses[0], httpAddr: addresses[1]}
}

// startSecondCluster starts another cluster with the same name and returns its HTTP address.
func (w *world) startSecondCluster() string {
	w.t.Helper()
	address, err := freeport.Address()
	if err != nil {
		w.t.Fatal(err)
	}
	_, err = w.group.Start(process.Spec{Name: "second", Path: w.binary, Args: []string{"serve",
		"--data-dir", filepath.Join(w.t.TempDir(), "data"),
		"--cluster-name", localcluster.ClusterName,
		"--bootstrap-expect", "1", "--gossip-addr", "off", "--peer-addr", "127.0.0.1:0",
		"--redis-addr", "127.0.0.1:0", "--http-addr", address}})
	if err != nil {
		w.t.Fatal(err)
	}
	return address
}

// guardedJobs returns the scrape configuration for the guarded nodes.
func (w *world) guardedJobs() string { return w.sizeLimited.job() + w.memoryLimited.job() }

func (n guardedNode) job() string {
	return `
  - job_name: coordd-` + n.name + `
    scheme: https
    tls_config: {insecure_skip_verify: true}
    basic_auth: {username: metrics, password: secret}
    static_configs: [{targets: ["` + n.httpAddr + `"]}]
`
}

func (w *world) run(arguments ...string) string {
	w.t.Helper()
	text, err := exec.Command(w.binary, arguments...).CombinedOutput()
	if err != nil {
		w.t.Fatalf("coordd %v: %v\n%s", arguments, err, text)
	}
	return string(text)
}

// tryPasswords sends requests with a wrong password.
func (w *world) tryPasswords() {
	w.t.Helper()
	insecure := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // TLS is not under test
	}}
	url := "https://" + w.sizeLimited.httpAddr + "/status"
	for range 30 {
		request, err := http.NewRequest(http.MethodGet, url, nil)
		if err != nil {
			w.t.Fatal(err)
		}
		request.SetBasicAuth("metrics", "guess")
		response, err := insecure.Do(request)
		if err != nil {
			w.t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusUnauthorized {
			w.t.Fatalf("a wrong password returned %s", response.Status)
		}
	}
}

// refuseRenewal renews a lock with a value that is too long.
func (w *world) refuseRenewal() {
	w.t.Helper()
	c, err := dial(w.cluster.Nodes[0].RedisAddr)
	if err != nil {
		w.t.Fatal(err)
	}
	defer c.Close()
	result, err := c.DoLines("SET long:1 me PX 60000",
		"SET long:1 "+strings.Repeat("x", 900_000)+" XX PX 60000")
	if err != nil || !strings.HasPrefix(string(result.Text), "LIMIT") {
		w.t.Fatalf("the renewal returned %q, %v", result.Text, err)
	}
}

// releaseLate causes one overrun, in a class that has never been scraped.
func (w *world) releaseLate() {
	w.t.Helper()
	c, err := dial(w.cluster.Nodes[0].RedisAddr)
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	result, err := c.DoLines("SET late:1 me NX PX 1", "EXISTS late:1")
	for err == nil && result.Integer == 1 {
		result, err = c.DoLines("EXISTS late:1")
	}
	if err == nil {
		_, err = c.DoLines("DELEX late:1 IFEQ me")
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// fill appends the given items to a list until the node's state is full.
func (w *world) fill(node guardedNode, items string) {
	w.t.Helper()
	insecure := &tls.Config{InsecureSkipVerify: true} // TLS is not under test
	socket, err := tls.Dial("tcp", node.redisAddr, insecure)
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()
	c := respclient.New(socket, replyTimeout)
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		result, err := c.DoLines("AUTH metrics secret", "RPUSH list "+items)
		if err != nil {
			w.t.Fatal(err)
		}
		if strings.HasPrefix(string(result.Text), "OOM") {
			return
		}
	}
	w.t.Fatal("the state is never full")
}

// changeLeaders transfers leadership repeatedly.
func (w *world) changeLeaders() {
	for range 12 {
		w.run("transfer", "--endpoints", w.cluster.Nodes[0].RedisAddr)
	}
}

// followers returns the two followers.
func (w *world) followers() []*localcluster.Node {
	w.t.Helper()
	leader, _, err := w.cluster.Leader(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	return slices.DeleteFunc(slices.Clone(w.cluster.Nodes), func(n *localcluster.Node) bool {
		return n == leader
	})
}

// suspend pauses the followers, which prolongs any disk write in progress.
func (w *world) suspend(followers []*localcluster.Node, pause time.Duration) {
	w.t.Helper()
	for _, n := range followers {
		if err := n.Process.Suspend(); err != nil {
			w.t.Fatal(err)
		}
	}
	time.Sleep(pause)
	for _, n := range followers {
		if err := n.Process.Resume(); err != nil {
			w.t.Fatal(err)
		}
	}
}

// write runs clients that write continuously until stop is called.
func (w *world) write(clients int) (stop func()) {
	w.t.Helper()
	var stopped atomic.Bool
	var writing sync.WaitGroup
	for i := range clients {
		c, err := dial(w.cluster.Nodes[i%len(w.cluster.Nodes)].RedisAddr)
		if err != nil {
			w.t.Fatal(err)
		}
		writing.Go(func() {
			defer c.Close()
			for err := error(nil); err == nil && !stopped.Load(); {
				_, err = c.DoLines("SET busy:1 v")
			}
		})
	}
	return func() { stopped.Store(true); writing.Wait() }
}

// slowDown makes disk writes and commits slow by suspending the followers most of the time.
// Continuous writes ensure that a suspension interrupts one.
func (w *world) slowDown(until func() bool) {
	defer w.write(30)()
	for range 400 {
		if until() {
			return
		}
		w.suspend(w.followers(), 230*time.Millisecond)
		time.Sleep(30 * time.Millisecond)
	}
}

// loseLeader kills the leader while it has forwarded requests that cannot be retried, because they
// read more than the cluster stores before they write. It returns the killed node.
func (w *world) loseLeader() (dead *localcluster.Node) {
	w.t.Helper()
	followers := w.followers()
	var asking sync.WaitGroup
	var stopped atomic.Bool
	write := "SET lost:1 " + strings.Repeat("v", 30<<10)
	read := "MGET" + strings.Repeat(" lost:1", 20)
	for i := range 100 {
		c, err := dial(followers[i%2].RedisAddr)
		if err != nil {
			w.t.Fatal(err)
		}
		asking.Go(func() {
			defer c.Close()
			for _, err := c.DoLines(write); err == nil && !stopped.Load(); {
				_, err = c.DoLines(read, "SET lost:2 v")
			}
		})
	}
	time.Sleep(500 * time.Millisecond)
	for _, n := range w.cluster.Nodes {
		if !slices.Contains(followers, n) {
			dead = n
		}
	}
	dead.Kill()
	time.Sleep(time.Second)
	stopped.Store(true)
	asking.Wait()
	return dead
}

// exceedConnectionLimit opens more connections than a node accepts.
func (w *world) exceedConnectionLimit() {
	w.t.Helper()
	const limit = 10_000
	open := make([]net.Conn, 0, limit+100)
	for range cap(open) {
		socket, err := net.Dial("tcp", w.cluster.Nodes[0].RedisAddr)
		if err != nil {
			w.t.Fatal(err)
		}
		open = append(open, socket)
	}
	// The node accepts in order, so it refuses the last connection once it has accepted the others.
	last := open[len(open)-1]
	if err := last.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		w.t.Fatal(err)
	}
	if _, err := last.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		w.t.Fatal("the node has not refused a connection beyond its limit")
	}
	for _, socket := range open {
		socket.Close()
	}
}
