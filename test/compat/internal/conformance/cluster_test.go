//go:build integration && linux

package conformance

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// user has the least permissions that the manual gives for the packages.
	user          = "least"
	prefix        = "suite:"
	leastCommands = "session.open session.renew session.close lock.acquire lock.await " +
		"semaphore.acquire info"
	// fullUser may also lock several names, and call holder.
	fullUser     = "full"
	fullCommands = leastCommands + " lock.macquire lock.info"
	// workerUser may only be a worker of a pool, routerUser only a router, and poolUser may do both.
	workerUser     = "worker"
	workerCommands = "session.open session.renew session.close info pool.create pool.join pool.sync"
	routerUser     = "router"
	routerCommands = "info pool.watch pool.table"
	poolUser       = "pools"
	poolCommands   = leastCommands + " pool.create pool.join pool.sync pool.watch pool.table"
	// password is that of every user of the suite. A URL must encode it.
	password = "s3cr3t/p@ss,%+word"
)

// cluster is a cluster of coordd init with the suite's users.
type cluster struct {
	*localcluster.Cluster
	// certificate is that of the first node.
	certificate tls.Certificate
}

// prepareCluster starts no node. adjust may be nil.
func prepareCluster(
	ctx context.Context, group *process.Group, dir string, nodes int,
	adjust func(*localcluster.Place) error,
) (*cluster, error) {
	prepared, err := localcluster.Prepare(ctx, group, localcluster.Plan{
		Binary: suite.binary, Folder: dir, Nodes: nodes, Secure: true, Adjust: adjust,
		Also: []string{"localhost"},
	})
	if err != nil {
		return nil, err
	}
	path := filepath.Join(prepared.Files.Dir, "users")
	users, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	permissions := map[string]string{
		user: leastCommands, fullUser: fullCommands, routerUser: routerCommands,
		workerUser: workerCommands, poolUser: poolCommands,
	}
	for _, missing := range []string{"open", "renew", "acquire", "await", "info"} {
		permissions["no-"+missing] = withoutCommand(missing)
	}
	for name, commands := range permissions {
		users = fmt.Appendf(users, "user %[1]s:%[2]s\nlimit %[1]s names %[3]s\n"+
			"limit %[1]s commands %[4]s\n", name, password, prefix, commands)
	}
	if err := os.WriteFile(path, users, 0o600); err != nil {
		return nil, err
	}
	if err := prepared.Files.Update(ctx); err != nil {
		return nil, err
	}
	certificate, err := prepared.Files.Certificate(prepared.Nodes[0].Name)
	return &cluster{prepared, certificate}, err
}

func withoutCommand(suffix string) string {
	var kept []string
	for command := range strings.FieldsSeq(leastCommands) {
		if !strings.HasSuffix(command, suffix) {
			kept = append(kept, command)
		}
	}
	return strings.Join(kept, " ")
}

// newCluster prepares a cluster that ends with the run.
func (r *run) newCluster(nodes int, adjust func(*localcluster.Place) error) *cluster {
	group, dir := r.group()
	c, err := prepareCluster(r.Context(), group, dir, nodes, adjust)
	r.must(err)
	return c
}

// do runs a command as the operator. It repeats the command until a node has run it.
func (r *run) do(command ...string) (reply wire.Value) {
	r.Helper()
	attempt := 0
	r.must(testkit.Await(r.Context(), timeout, func() (err error) {
		if r.admin == nil {
			attempt++
			node := r.cluster.Nodes[attempt%len(r.cluster.Nodes)]
			conn, err := r.cluster.Operator.Dial(node.RedisAddr, 5*time.Second)
			if err != nil {
				return err
			}
			r.Cleanup(func() { _ = conn.Close() })
			r.admin = conn
		}
		if reply, err = r.admin.Do(command...); err == nil && isError(reply, "LOADING", "BUSY") {
			err = reply.Err()
		}
		if err != nil {
			r.admin = nil
		}
		return err
	}))
	return reply
}

func isError(reply wire.Value, codes ...string) bool {
	for _, code := range codes {
		if reply.Err() != nil && strings.HasPrefix(string(reply.Text), code+" ") {
			return true
		}
	}
	return false
}

func text(reply wire.Value, key string) string {
	value, _ := reply.Lookup(key)
	return string(value.Text)
}

func number(reply wire.Value, key string) int64 {
	value, _ := reply.Lookup(key)
	n, _ := value.Int()
	return n
}

func (r *run) info(name string) wire.Value {
	r.Helper()
	reply := r.do("LOCK.INFO", name)
	r.must(reply.Err())
	return reply
}

// holder returns the first holder of a lock.
func (r *run) holder(name string) wire.Value {
	r.Helper()
	holders, _ := r.info(name).Lookup("holders")
	if len(holders.Elements) == 0 {
		r.Fatalf("%s has no holder", name)
	}
	return holders.Elements[0]
}

func (r *run) awaitQueued(name string, waiters int) {
	r.Helper()
	r.eventually(fmt.Sprintf("%s has %d waiters", name, waiters), func() bool {
		return number(r.info(name), "queued") == int64(waiters)
	})
}

func (r *run) awaitFree(name string) {
	r.Helper()
	r.eventually(name+" is free", func() bool { return text(r.info(name), "state") == "free" })
}

// force takes a lock away from its holder, as an operator does.
func (r *run) force(name string) {
	r.Helper()
	r.must(r.do("LOCK.FORCE", name, "REASON", "test").Err())
}

// rivalName is the client name of a rival's session.
const rivalName = "the rival"

// rival is a session that competes for locks without a package.
type rival struct {
	r          *run
	id, secret string
}

func (r *run) rival() rival {
	r.Helper()
	reply := r.do("SESSION.OPEN", "PX", "600000", "NAME", rivalName)
	r.must(reply.Err())
	return rival{r, text(reply, "session"), text(reply, "secret")}
}

// try reports whether the rival has got the lock.
func (v rival) try(name string) bool {
	v.r.Helper()
	reply := v.r.do("LOCK.ACQUIRE", name, "SESSION", v.id, v.secret, "OWNER", "o")
	if !isError(reply, "HELD") {
		v.r.must(reply.Err())
	}
	return reply.Err() == nil
}

// take waits in the queue until the rival has the lock.
func (v rival) take(name string) rival {
	v.r.Helper()
	testkit.Eventually(v.r, timeout, "the rival gets "+name, func() bool {
		return v.r.do("LOCK.ACQUIRE", name, "SESSION", v.id, v.secret, "OWNER", "o",
			"WAIT", "2000").Err() == nil
	})
	return v
}

func (v rival) release() {
	v.r.Helper()
	v.r.must(v.r.do("SESSION.CLOSE", v.id, v.secret).Err())
}
