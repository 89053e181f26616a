//go:build integration

package main

import (
	"fmt"
	"reflect"
	"strconv"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/transport/resp/wire"
)

func TestDataOfEveryRelease(t *testing.T) {
	binary, err := localcluster.Build(t.Context(), t.TempDir())
	check(t, err)
	forEachDirectory(t, func(t *testing.T, release releases.Release, dir string, want recording) {
		if hasBackup(release) {
			t.Run("restore", func(t *testing.T) {
				testSuccessor(t, binary, dir, want, "restore", dir+backupSuffix)
			})
		}
		t.Run("recover", func(t *testing.T) { testSuccessor(t, binary, dir, want, "recover", dir) })
		t.Run("serve", func(t *testing.T) { testServe(t, binary, dir, want) })
	})
}

// testServe checks the content at the first start, and again after the newest machine version has
// been appended to the old log and the node has crashed.
func testServe(t *testing.T, binary, dir string, want recording) {
	check(t, run(t.Context(), nil, binary, "inspect", "verify", dir))
	node := startNode(t, binary, dir, dir+usersSuffix)
	compareReplies(t, node, want.Queries)
	check(t, testkit.Await(t.Context(), timeout, func() error {
		return run(t.Context(), []string{"COORDD_USER=" + operator, "COORDD_PASSWORD=" + password},
			binary, "upgrade", "finalize", "--endpoints", node.RedisAddr)
	}))
	node.Kill()
	check(t, start(t.Context(), node))
	compareReplies(t, node, want.Queries)
	for _, queue := range want.Queues {
		do(t, node, queue.Release)
		token, _ := do(t, node, queue.Await).Lookup("token")
		checkNewToken(t, token, want)
	}
}

// testSuccessor checks the cluster that restore or recover prepares from source.
func testSuccessor(t *testing.T, binary, dir string, want recording, command, source string) {
	successor := dir + "-" + command
	arguments := []string{command, source, "--data-dir", successor, "--grant-after", "0s"}
	if time.Now().Before(want.Time) { // a clock that is behind the data cannot give the first token
		arguments = append(arguments, "--token-floor", fmt.Sprint(highestToken(want)))
	}
	check(t, run(t.Context(), nil, binary, arguments...))
	node := startNode(t, binary, successor, dir+usersSuffix)
	var kept []query
	for _, q := range want.Queries {
		if q.Restored {
			kept = append(kept, q)
		}
	}
	compareReplies(t, node, kept)
	for _, prefix := range []string{"snapshot:", "log:"} {
		checkNewToken(t, do(t, node, "FENCE "+prefix+"lock"), want)
		token, _ := do(t, node, "LOCK.ACQUIRE "+prefix+"job PX 1000").Lookup("token")
		checkNewToken(t, token, want)
		if got := field(do(t, node, "POOL.INFO "+prefix+"orders"), "partitions"); got != "8" {
			t.Errorf("the pool %sorders has %s partitions, want 8", prefix, got)
		}
	}
}

func startNode(t *testing.T, binary, dir, usersFile string) *localcluster.Node {
	group := process.NewGroup(t.TempDir())
	t.Cleanup(func() { group.Close(0) })
	node, err := newNode(group, binary, dir, usersFile)
	check(t, err)
	t.Cleanup(node.Kill)
	check(t, start(t.Context(), node))
	return node
}

func do(t *testing.T, node *localcluster.Node, line string) wire.Value {
	t.Helper()
	reply, err := send(t.Context(), node, operator, line)
	if err != nil || reply.Err() != nil {
		t.Fatalf("%s: %s %v", line, reply.Text, err)
	}
	return reply
}

func checkNewToken(t *testing.T, token wire.Value, want recording) {
	t.Helper()
	if uint64(token.Integer) <= highestToken(want) {
		t.Errorf("got the token %v, want one above %d", plain(token), highestToken(want))
	}
}

// highestToken returns the highest token in the recorded replies.
func highestToken(r recording) (highest uint64) {
	for _, q := range r.Queries {
		fields, _ := q.Reply.(map[string]any)
		token, _ := strconv.ParseUint(fmt.Sprint(fields["token"]), 10, 64)
		highest = max(highest, token)
	}
	return highest
}

func compareReplies(t *testing.T, node *localcluster.Node, queries []query) {
	t.Helper()
	if len(queries) == 0 {
		t.Fatal("the recording has no queries")
	}
	for _, q := range queries {
		reply, err := send(t.Context(), node, q.User, q.Command)
		check(t, err)
		if got := plain(reply); !contains(got, q.Reply) {
			t.Errorf("%s as %s:\n got %v\nwant %v", q.Command, q.User, got, q.Reply)
		}
	}
}

// contains reports whether got equals want, apart from fields that only got has.
func contains(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		fields, ok := got.(map[string]any)
		for name := range want {
			ok = ok && contains(fields[name], want[name])
		}
		return ok
	case []any:
		elements, ok := got.([]any)
		ok = ok && len(elements) == len(want)
		for i := range want {
			ok = ok && contains(elements[i], want[i])
		}
		return ok
	}
	return reflect.DeepEqual(got, want)
}
