package redissyntax

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func init() { register(versions.Collections, messageTable) }

var messageTable = []Command{
	{"publish", 3, Write | Fast | Messages, 0, 0, 0,
		"Sends a message to the subscribers of a channel.", parsePublish(false)},
	{"spublish", 3, Write | Fast | Messages, 1, 1, 1,
		"Sends a message to the subscribers of a shard channel.", parsePublish(true)},
}

func parsePublish(shard bool) parser {
	return func(_ scope, argv [][]byte) (command.Op, error) {
		if len(argv[1]) > command.MaxNameBytes {
			return nil, errLimit("a channel name of %d bytes is too long; the limit is %d",
				len(argv[1]), command.MaxNameBytes)
		}
		op := command.Publish{Channel: string(argv[1]), Message: argv[2], Shard: shard}
		return op, checkValue(op.Message)
	}
}
