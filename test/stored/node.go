package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/transport/resp/wire"
)

// timeout only ends a step that hangs.
const timeout = time.Minute

// The operator is in the users file. Releases from 0.3 on keep the other user in the log.
const (
	operator    = "ops"
	limitedUser = "billing"
	password    = "password-of-the-stored-data"
)

// newNode describes the only node of a cluster, at unused ports.
func newNode(group *process.Group, binary, dir, usersFile string) (*localcluster.Node, error) {
	n := &localcluster.Node{
		Name: "n1", DataDir: dir, Group: group,
		Login: localcluster.Login{User: operator, Password: password},
	}
	var gossip string
	for _, address := range []*string{&n.RedisAddr, &n.HTTPAddr, &n.PeerAddr, &gossip} {
		var err error
		if *address, err = freeport.Address(); err != nil {
			return nil, err
		}
	}
	n.Spec = process.Spec{Name: n.Name, Path: binary, Args: []string{
		"serve", "--node-id", n.Name, "--data-dir", dir, "--users-file", usersFile,
		"--redis-addr", n.RedisAddr, "--http-addr", n.HTTPAddr,
		"--peer-addr", n.PeerAddr, "--gossip-addr", gossip, "--election-timeout", "200ms",
	}}
	return n, nil
}

// start starts a node with further flags, and waits until it is ready.
func start(ctx context.Context, n *localcluster.Node, flags ...string) error {
	n.Further = flags
	if err := n.Start(); err != nil {
		return err
	}
	return n.WaitReady(ctx)
}

// send sends a command, which it splits at spaces, in RESP3. It repeats a command that the node
// asks it to repeat. Any other error reply is returned as a value.
func send(ctx context.Context, n *localcluster.Node, user, line string) (wire.Value, error) {
	var reply wire.Value
	conn, err := localcluster.Login{User: user, Password: password}.Dial(n.RedisAddr, timeout)
	if err != nil {
		return reply, err
	}
	defer func() { _ = conn.Close() }()
	waitErr := testkit.Await(ctx, timeout, func() error {
		reply, err = conn.DoLines("HELLO 3", line)
		if code := errorCode(reply); code == "LOADING" || code == "TRYAGAIN" {
			return reply.Err()
		}
		return nil
	})
	return reply, errors.Join(err, waitErr)
}

// post sends a JSON body with an Idempotency-Key, and fails unless the status is 200.
func post(ctx context.Context, n *localcluster.Node, path, key, body string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost,
		n.Login.HTTPURL(n.HTTPAddr)+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", key)
	response, err := n.Login.HTTPClient(&http.Transport{DisableKeepAlives: true}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("POST %s: %s", path, response.Status)
	}
	return nil
}

// errorCode returns the first word of an error reply, and "" for any other reply.
func errorCode(reply wire.Value) string {
	if reply.Type != wire.Error {
		return ""
	}
	return wire.ReplyError(reply.Text).Code()
}

// run runs a program to its end, and returns an error with its output if it fails.
func run(ctx context.Context, env []string, program string, arguments ...string) error {
	command := exec.CommandContext(ctx, program, arguments...)
	command.Env = append(command.Environ(), env...)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("coordd %s: %w\n%s", strings.Join(arguments, " "), err, output)
	}
	return nil
}
