package raftnode_test

import (
	"github.com/coordd/coordd/fsm/command"
)

func set(key, value string) command.Op {
	return command.Set{Name: command.Name{Key: key}, Value: []byte(value)}
}

func get(key string) command.Op { return command.Get{Name: command.Name{Key: key}} }
