//go:build integration

package swarm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit/swarm"
	"github.com/coordd/coordd/transport/resp/wire"
)

// connection is a RESP3 connection that ignores pushes.
type connection struct {
	net.Conn
	replies *wire.Replies
}

// dial returns a connection that is closed when ctx ends.
func dial(ctx context.Context, address string) (*connection, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	const unlimited = 1 << 30
	c := &connection{conn, wire.NewReplies(conn, wire.ReplyLimits{
		BulkBytes: unlimited, TotalBytes: unlimited, Elements: unlimited, LineBytes: 1 << 20,
	})}
	_, err = c.do("HELLO", "3")
	return c, err
}

func (c *connection) do(argv ...string) (reply wire.Value, err error) {
	err = c.pipeline([][]string{argv}, func(_ []string, value wire.Value) { reply = value })
	return reply, errors.Join(err, reply.Err())
}

func (c *connection) pipeline(commands [][]string, handle func([]string, wire.Value)) error {
	var out []byte
	for _, argv := range commands {
		out = wire.AppendRequest(out, argv...)
	}
	go func() { _, _ = c.Write(out) }() // if it fails, so does a read
	for len(commands) > 0 {
		reply, err := c.replies.Read()
		if err != nil {
			return err
		}
		if reply.Type != wire.Push {
			handle(commands[0], reply)
			commands = commands[1:]
		}
	}
	return nil
}

// outcomes counts replies by error code, and successful ones by command.
type outcomes struct {
	mu                sync.Mutex
	byCode, succeeded map[string]int
}

func (o *outcomes) add(name string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if refusal, is := errors.AsType[wire.ReplyError](err); is {
		o.byCode[fmt.Sprintf("%.12s", refusal.Code())]++
	} else if err != nil {
		o.byCode["closed"]++
	} else {
		o.byCode["ok"]++
		o.succeeded[name]++
	}
}

// client sends generated requests to one node.
type client struct {
	address   string
	generator *swarm.Generator
	tokens    swarm.Tokens
	outcomes  *outcomes
	violation error
}

// run reconnects until ctx ends, because a node closes a connection if an outcome is unknown.
func (c *client) run(ctx context.Context) {
	for ctx.Err() == nil {
		conn, err := dial(ctx, c.address)
		for err == nil {
			err = c.sendNext(conn)
		}
		if conn != nil && ctx.Err() == nil {
			c.outcomes.add("", err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (c *client) sendNext(conn *connection) error {
	requests := c.generator.Next()
	commands := [][]string{{"SELECT", strconv.Itoa(int(requests[0].Database))}}
	for _, request := range requests {
		if request.Transaction {
			commands = append(append(commands, []string{"MULTI"}), request.Commands...)
			commands = append(commands, []string{"EXEC"})
		} else {
			commands = append(commands, request.Commands...)
		}
	}
	if err := conn.pipeline(commands, c.observe); err != nil {
		return err
	}
	probes := [][]string{{"SELECT", "0"}}
	keys, members := c.generator.Contended()
	for _, key := range keys {
		probes = append(probes, []string{"FENCE", key}, []string{"FENCE", key, members[0]})
	}
	return conn.pipeline(probes, func(argv []string, reply wire.Value) {
		if reply.Err() == nil && c.violation == nil {
			c.violation = c.tokens.Observe(fmt.Sprint(argv), reply.Integer)
		}
	})
}

func (c *client) observe(argv []string, reply wire.Value) {
	if argv[0] != "SELECT" && argv[0] != "MULTI" && string(reply.Text) != "QUEUED" {
		c.outcomes.add(argv[0], reply.Err())
	}
	fields := []string{"token", "waiter", "incarnation"}
	if argv[0] == "SESSION.OPEN" {
		fields = []string{"session", "secret"}
	}
	for _, field := range fields {
		if value, found := reply.Lookup(field); found && value.Type == wire.Integer {
			c.generator.Observe(field, strconv.FormatInt(value.Integer, 10))
		} else if found {
			c.generator.Observe(field, string(value.Text))
		}
	}
}
