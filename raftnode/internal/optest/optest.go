package optest

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// NodeSession is the session of the requests that Numbered returns.
func NodeSession() command.SessionID { return command.SessionID{Index: 9} }

// Name is a key in database 0.
func Name(key string) command.Name { return command.Name{Key: key} }

// Get reads a key.
func Get(key string) command.Op { return command.Get{Name: Name(key)} }

// Set overwrites a key.
func Set(key string) command.Op { return command.Set{Name: Name(key), Value: []byte("v")} }

// SetNX writes a key unless it exists.
func SetNX(key string) command.Op {
	return command.Set{Name: Name(key), Value: []byte("v"), Condition: command.IfAbsent}
}

// SetLarge writes a value of the maximum size.
func SetLarge(key string) command.Op {
	return command.Set{Name: Name(key), Value: make([]byte, command.MaxValueBytes)}
}

// Delete deletes a key.
func Delete(key string) command.Op { return command.Delete{Names: []command.Name{Name(key)}} }

// Script is a script that declares the keys.
func Script(program string, keys ...string) command.Op {
	op := command.Script{Program: []byte(program)}
	for _, key := range keys {
		op.Keys = append(op.Keys, []byte(key))
	}
	return op
}

// Watching is a transaction that watches one key and overwrites another.
func Watching(watched, written string) command.Op {
	return command.Transaction{
		Watches: []command.Watch{{Name: Name(watched)}}, Ops: []command.Op{Set(written)},
	}
}

// Numbered is an encoded request of a connection, as the scheduler gets it. It drops its result.
func Numbered(lane uint64, ops ...command.Op) request.Request {
	r := request.New(request.Commands, lane, ops...)
	r.ID = command.Request{Session: NodeSession(), Number: lane*1000 + 1}
	r.Done = func(request.Result) {}
	r.Encode()
	return r
}
