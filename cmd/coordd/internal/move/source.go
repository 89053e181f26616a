package move

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// dualLockAdvice ends the refusal of a Redis that cannot be moved through a proxy.
const dualLockAdvice = "Instead, deploy code that takes each lock in Redis and then in coordd, " +
	"and afterwards code that takes it in coordd only; see \"Take each lock in both services\" in " +
	"docs/moving.md"

// DialSource connects to Redis with RESP3, checks that it is a primary that a move supports, and
// returns the fields of its INFO.
func DialSource(ctx context.Context, server Server) (*Conn, map[string]string, error) {
	if strings.Contains(server.Address, ".serverless.") &&
		strings.Contains(server.Address, ".cache.amazonaws.") {
		return nil, nil, errors.New("ElastiCache Serverless cannot be moved through a proxy, because " +
			"it has neither CLIENT TRACKING nor CLIENT LIST. " + dualLockAdvice)
	}
	conn, err := server.Dial(ctx, wire.RESP3)
	if reply, _ := errors.AsType[wire.ReplyError](err); reply.Code() == "NOAUTH" {
		// The text of Redis explains HELLO, which the user has not sent.
		err = fmt.Errorf("%s: %w", server.Address, wire.ReplyError("NOAUTH a password is required"))
	}
	if Refused(err) {
		return nil, nil, fmt.Errorf("%w (give --redis-user and --redis-password, or "+
			"COORDD_REDIS_USER and COORDD_REDIS_PASSWORD)", err)
	} else if err != nil {
		return nil, nil, fmt.Errorf("cannot connect to Redis: %w", err)
	}
	info, err := conn.Info(ctx)
	if err == nil {
		err = checkSource(info)
	}
	if err != nil {
		conn.Close()
		return nil, nil, fmt.Errorf("%s: %w", server.URL(), err)
	}
	return conn, info, nil
}

func checkSource(info map[string]string) error {
	switch mode := info["redis_mode"] + info["server_mode"]; {
	case info["cluster_enabled"] == "1" || mode == "cluster":
		return errors.New("a Redis in cluster mode cannot be moved through a proxy, because clients " +
			"would follow CLUSTER SLOTS past it. " + dualLockAdvice)
	case mode == "sentinel":
		return errors.New("this is a Sentinel; give the address of the primary")
	case info["cluster_id"] != "":
		return errors.New("this is a coordd node; give the address of Redis")
	case info["role"] != "master":
		return errors.New("this is a replica; give the address of the primary")
	}
	return nil
}

// Client is one line of CLIENT LIST.
type Client struct {
	ID, Address, Name, User, LastCommand string
	// Library is empty before Redis 7.2.
	Library string
}

// Clients lists the connections of programs. It leaves out replicas.
func (c *Conn) Clients(ctx context.Context) ([]Client, error) {
	reply, err := c.Do(ctx, "CLIENT", "LIST")
	if err != nil {
		return nil, fmt.Errorf("CLIENT LIST at Redis: %w", err)
	}
	var clients []Client
	for line := range strings.Lines(string(reply.Text)) {
		fields := map[string]string{}
		for word := range strings.FieldsSeq(line) {
			key, value, _ := strings.Cut(word, "=")
			fields[key] = value
		}
		if !strings.ContainsAny(fields["flags"], "SM") {
			clients = append(clients, Client{
				ID: fields["id"], Address: fields["addr"], Name: fields["name"], User: fields["user"],
				LastCommand: fields["cmd"], Library: fields["lib-name"],
			})
		}
	}
	return clients, nil
}

// CheckOnlyMove fails if a Redis has a move other than the named one. It compares the addresses of
// the cluster's moves, and looks for proxies among the clients, which may know another address.
func CheckOnlyMove(name string, redis Server, moves []Record, clients []Client) error {
	refuse := func(other string) error {
		return fmt.Errorf("this Redis already has the move %q, and the proxies of two moves would "+
			"grant each other's locks; add prefixes with coordd move add", other)
	}
	for _, other := range moves {
		if server, err := ParseURL(other.Redis); err == nil && other.Name != name &&
			strings.EqualFold(server.Address, redis.Address) {
			return refuse(other.Name)
		}
	}
	for _, c := range clients {
		label, labelled := strings.CutPrefix(c.Name, command.MoveKeyPrefix)
		if other, _, _ := strings.Cut(label, ":"); labelled && other != name {
			return refuse(other)
		}
	}
	return nil
}
