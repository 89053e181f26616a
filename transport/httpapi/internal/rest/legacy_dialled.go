package rest

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/httpapi/internal/login"
	"github.com/coordd/coordd/transport/resp/wire"
)

// This file can go with the deprecated Config.Dial.

// dialExecutor executes the commands of one request on the Redis server behind [Config.Dial], each
// on its own connection.
type dialExecutor struct {
	dial    func(context.Context, net.Addr) (net.Conn, error)
	request *http.Request
}

// respConn is one connection to the Redis server.
type respConn struct {
	net.Conn
	replies *wire.Replies
}

// errNotSent means that the connection broke before the whole command was sent, so it did not run.
var errNotSent = errors.New("the command was not sent")

func (d dialExecutor) execute(ctx context.Context, words []string) command.Reply {
	conn, refusal := d.connect(ctx)
	if refusal != nil {
		return *refusal
	}
	defer conn.Close()
	// Closing the connection signals the Redis server that the client is gone.
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	reply, err := conn.exchange(words)
	switch {
	case errors.Is(err, errNotSent):
		return *unavailable(err)
	case err != nil:
		return command.Errorf(command.CodeUnknownOutcome, "the node did not reply: %v", err)
	}
	return replyOf(reply)
}

// unavailable returns the reply for a command that did not reach the Redis server.
func unavailable(err error) *command.Reply {
	refusal := command.Errorf(command.CodeShuttingDown,
		"this node is not accepting commands: %v; nothing was done; try another node", err)
	return &refusal
}

// connect opens a RESP3 connection, authenticated with the request's credentials if it has any.
func (d dialExecutor) connect(ctx context.Context) (*respConn, *command.Reply) {
	connection, err := d.dial(ctx, address(d.request.RemoteAddr))
	if err != nil {
		return nil, unavailable(err)
	}
	conn := &respConn{Conn: connection, replies: wire.NewReplies(connection, wire.ReplyLimits{})}
	hello := []string{"HELLO", "3"}
	name, password, given := d.request.BasicAuth()
	if given {
		hello = append(hello, "AUTH", name, password)
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	reply, err := conn.exchange(hello)
	if err != nil {
		_ = conn.Close()
		return nil, unavailable(err)
	}
	if refusal := replyOf(reply); refusal.IsError() || wire.NeedsAuth(reply) {
		_ = conn.Close()
		if refusal.Code == command.CodeNoAuth || !refusal.IsError() {
			refusal = command.Errorf(command.CodeNoAuth, login.Required)
		}
		return nil, &refusal
	}
	return conn, nil
}

// exchange sends a command and reads its reply, skipping push messages. A partial command never
// runs, so the outcome can be unknown only if the whole command was sent.
func (conn *respConn) exchange(words []string) (wire.Value, error) {
	request := wire.AppendRequest(nil, words...)
	if n, err := conn.Write(request); err != nil && n < len(request) {
		return wire.Value{}, errors.Join(errNotSent, err)
	}
	for {
		value, err := conn.replies.Read()
		if err != nil || value.Type != wire.Push {
			return value, err
		}
	}
}

func (d dialExecutor) follow(
	ctx context.Context,
	words []string,
	stream *eventStream,
) *command.Reply {
	conn, refusal := d.connect(ctx)
	if refusal != nil {
		return refusal
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	reply, err := conn.exchange(words)
	if err != nil {
		return unavailable(err)
	}
	subscribed := replyOf(reply)
	if subscribed.IsError() {
		return &subscribed
	}
	position, _ := subscribed.Lookup("position")
	for err = stream.begin(string(position.Text)); err == nil; {
		var push wire.Value
		if push, err = conn.replies.Read(); err != nil || len(push.Elements) < 2 {
			continue
		}
		switch string(push.Elements[0].Text) {
		case "event":
			position, _ = replyOf(push.Elements[1]).Lookup("position")
			err = stream.write(appendMessage(nil, replyOf(push.Elements[1])))
		case "events-lost":
			reason := push.Elements[len(push.Elements)-1].Text
			lost := replyOf(wire.Value{Type: wire.Error, Text: reason})
			stream.lost(string(position.Text), lost)
			return nil
		}
	}
	return nil // the client or the node is gone
}

// replyOf converts a RESP value to a reply.
func replyOf(value wire.Value) command.Reply {
	reply := command.Reply{Text: value.Text, Integer: value.Integer}
	switch value.Type {
	case wire.Nil:
		return command.Nil()
	case wire.Error:
		reply.Type, reply.Code = command.ReplyError, codeOf(value)
	case wire.Integer, wire.Boolean:
		reply.Type = command.ReplyInteger
	case wire.Double:
		return command.Bulk(strconv.AppendFloat(nil, value.Double, 'g', -1, 64))
	case wire.Map:
		reply.Type = command.ReplyMap
	case wire.Array, wire.Set, wire.Push:
		reply.Type = command.ReplyArray
	default:
		reply.Type = command.ReplyBulk
	}
	for _, element := range value.Elements {
		reply.Elements = append(reply.Elements, replyOf(element))
	}
	return reply
}

// codeAttribute is the RESP attribute in which the Redis server sends an error's code on in-process
// connections.
const codeAttribute = "code"

// codeOf returns the code attribute of an error or, without one, the first code in the table that
// has the error's prefix.
func codeOf(value wire.Value) command.Code {
	for i := 0; i+1 < len(value.Attributes); i += 2 {
		if string(value.Attributes[i].Text) == codeAttribute {
			return command.Code(value.Attributes[i+1].Integer)
		}
	}
	for _, outcome := range transport.Outcomes {
		code := outcome.Code
		if code != command.CodeNone && code.Prefix() == wire.ReplyError(value.Text).Code() {
			return code
		}
	}
	return command.CodeGeneric
}
