package redissyntax

import (
	"errors"

	"github.com/coordd/coordd/fsm/command"
)

// scope is what a parser needs beside the arguments.
type scope struct {
	database    uint8
	maxElements int // keys, fields, members or items of one command
}

// name checks a key against the limit and gives it its database.
func name(at scope, key []byte) (command.Name, error) {
	if len(key) > command.MaxNameBytes {
		return command.Name{}, errLimit("a key of %d bytes is too long; the limit is %d", len(key), command.MaxNameBytes)
	}
	return command.Name{Database: at.database, Key: string(key)}, nil
}

// checkShort refuses names that were too long before machine version 4.
func checkShort(op command.Op) *problem {
	long := func(what, text string) *problem {
		if len(text) <= command.MaxShortNameBytes {
			return nil
		}
		return errLimit("a %s of %d bytes is too long; the limit is %d",
			what, len(text), command.MaxShortNameBytes)
	}
	switch op := op.(type) {
	case command.Publish:
		return long("channel name", op.Channel)
	case command.Get:
		if isVirtual([]byte(op.Name.Key)) {
			return nil
		}
	}
	names, _ := command.NamesOf(op)
	for _, name := range names {
		if err := long("key", name.Key); err != nil {
			return err
		}
	}
	return nil
}

// names checks several keys.
func names(at scope, keys [][]byte) ([]command.Name, error) {
	if err := at.checkCount("keys", len(keys)); err != nil {
		return nil, err
	}
	out := make([]command.Name, len(keys))
	for i, key := range keys {
		var err error
		if out[i], err = name(at, key); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// ParseNames checks keys that a door has found among the arguments of a command.
func ParseNames(database uint8, keys [][]byte) ([]command.Name, command.Reply, bool) {
	checked, err := names(scope{database, command.MaxElementsPerRequest}, keys)
	if refused, is := errors.AsType[*problem](err); is {
		return nil, refused.reply, false
	}
	return checked, command.Reply{}, true
}

// checkValue checks a value, or an operand that is compared with one, against the limit.
func checkValue(value []byte) error {
	if len(value) > command.MaxValueBytes {
		return errLimit("a value of %d bytes is too long; the limit is %d", len(value), command.MaxValueBytes)
	}
	return nil
}

// checkPattern checks a glob against the limit.
func checkPattern(pattern []byte) error {
	if len(pattern) > command.MaxPatternBytes {
		return errLimit("a pattern of %d bytes is too long; the limit is %d",
			len(pattern), command.MaxPatternBytes)
	}
	return nil
}

func errLimit(format string, arguments ...any) *problem {
	return &problem{reply: command.Errorf(command.CodeLimit, format, arguments...)}
}
