package resp

import (
	"bytes"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/resp/internal/pubsub"
)

// publisher handles PUBLISH, whose reply counts the receivers on this node.
func publisher(known *redissyntax.Command) handler {
	return func(c *connection, argv [][]byte) {
		op, reply, ok := known.Parse(c.database, argv)
		message, is := op.(command.Publish)
		if !ok || !is {
			c.reply(reply)
			return
		}
		c.run(op, sizeOf(argv), func(c *connection, reply command.Reply) answer {
			if reply.Type == command.ReplyInteger {
				reply.Integer = int64(c.server.pubsub.Receivers(message.Channel, message.Shard))
			}
			return answer{reply: reply}
		})
	}
}

func pubsubRows() []*row {
	const categories, group = "@pubsub @slow", "pubsub"
	sub := func(name string, arity int, usage, summary string) *row {
		return &row{
			name: name, arity: arity, flags: "pubsub loading stale", categories: categories, group: group,
			usage: usage, summary: summary, inMulti: refusedInMulti, handle: (*connection).queryPubSub,
		}
	}
	return []*row{container("pubsub", group, categories, "Inspects the subscriptions of all nodes.",
		sub("channels", -2, "[pattern]", "Lists channels that have subscribers."),
		sub("numsub", -2, "[channel ...]", "Counts the subscribers of channels."),
		sub("numpat", 2, "", "Counts the patterns that clients have subscribed to."),
		sub("shardchannels", -2, "[pattern]", "Lists shard channels that have subscribers."),
		sub("shardnumsub", -2, "[channel ...]", "Counts the subscribers of shard channels."),
	)}
}

// queryPubSub sends a PUBSUB subcommand to every node and merges the replies. The counts must cover
// the whole cluster, because portalocker treats the subscriber of a channel as a lock holder.
func (c *connection) queryPubSub(argv [][]byte) {
	query := command.AppendReply(nil, bulks(argv[1:]))
	c.carryOut()
	replies, err := c.server.node.Ask(c.ctx, query)
	if err != nil {
		c.reply(native.Refusal(err))
		return
	}
	var merged command.Reply
	for _, encoded := range replies {
		if reply, _, err := command.DecodeReply(encoded); err == nil {
			merged = mergePubSub(merged, reply)
		}
	}
	c.reply(c.filterChannels(merged))
}

// bulks returns an array of bulk strings.
func bulks[T string | []byte](texts []T) command.Reply {
	replies := make([]command.Reply, len(texts))
	for i, text := range texts {
		replies[i] = command.Bulk([]byte(text))
	}
	return command.Array(replies...)
}

// mergePubSub merges the replies of two nodes: counts, names with counts, or lists of names.
func mergePubSub(sum, reply command.Reply) command.Reply {
	switch {
	case sum.Type == command.ReplyNil:
		return reply
	case reply.Type == command.ReplyInteger:
		sum.Integer += reply.Integer
	case len(reply.Elements) > 1 && reply.Elements[1].Type == command.ReplyInteger:
		for i := 1; i < min(len(reply.Elements), len(sum.Elements)); i += 2 {
			sum.Elements[i].Integer += reply.Elements[i].Integer
		}
	default:
		for _, name := range reply.Elements {
			same := func(other command.Reply) bool { return bytes.Equal(other.Text, name.Text) }
			if !slices.ContainsFunc(sum.Elements, same) {
				sum.Elements = append(sum.Elements, name)
			}
		}
	}
	return sum
}

// answerPubSub answers an encoded PUBSUB subcommand for this node's subscribers.
func (s *Server) answerPubSub(query []byte) []byte {
	argv, _, err := command.DecodeReply(query)
	if err != nil || len(argv.Elements) == 0 {
		return nil
	}
	subcommand, arguments := argv.Elements[0].Text, argv.Elements[1:]
	kind := pubsub.Channel
	if bytes.HasPrefix(bytes.ToLower(subcommand), []byte("shard")) {
		kind = pubsub.ShardChannel
	}
	reply := command.Array()
	switch {
	case is(subcommand, "numpat"):
		reply = command.Integer(int64(len(s.pubsub.Names(pubsub.Pattern))))
	case is(subcommand, "numsub"), is(subcommand, "shardnumsub"):
		for _, name := range arguments {
			count := s.pubsub.Count(kind, string(name.Text))
			reply.Elements = append(reply.Elements, name, command.Integer(int64(count)))
		}
	default:
		reply = bulks(slices.DeleteFunc(s.pubsub.Names(kind), func(name string) bool {
			return len(arguments) > 0 && !fsm.Matches(string(arguments[0].Text), name)
		}))
	}
	return command.AppendReply(nil, reply)
}
