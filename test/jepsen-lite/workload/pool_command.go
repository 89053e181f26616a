package workload

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/store"
)

// PoolCommandWord is the argument with which the harness starts itself under "coordd pool work".
const PoolCommandWord = "pool-command"

// commandOrder is the argument after PoolCommandWord.
type commandOrder struct{ Process, Worker, Store, Workload string }

// commandStart is the first line of a command's history.
type commandStart struct {
	Command int `json:"command_pid"`
	Keeper  int `json:"keeper_pid"`
}

// commandMessage is a line of the protocol of "coordd pool work", in either direction.
type commandMessage struct {
	Type      string  `json:"type"`
	Partition int     `json:"partition"`
	Token     int64   `json:"token,omitempty,string"`
	Load      float64 `json:"load,omitempty"`
	Read      int     `json:"read,omitempty"`
}

// poolCommand is a worker that has no clock and no session. It is sure of a partition from
// "assigned" until "revoked", so it breaks exclusion unless coordd kills it in time.
type poolCommand struct {
	*membership
	replies   *json.Encoder
	preparing map[int]time.Time // when each will be ready
}

// ServePoolCommand is a command worker. It writes to its partitions until its input ends, ignores
// SIGTERM, and writes its history to events. After SIGUSR1 it miscounts its messages.
func ServePoolCommand(argument string, input io.Reader, output, events io.Writer) error {
	var order commandOrder
	if err := json.Unmarshal([]byte(argument), &order); err != nil {
		return fmt.Errorf("the order of a command worker cannot be read: %w", err)
	}
	signal.Ignore(syscall.SIGTERM)
	miscount := make(chan os.Signal, 1)
	signal.Notify(miscount, syscall.SIGUSR1)
	if err := json.NewEncoder(events).Encode(commandStart{os.Getpid(), os.Getppid()}); err != nil {
		return err
	}
	around := &Surroundings{
		Process: order.Process, Writer: history.NewWriter(events),
		Store: &store.Client{Address: order.Store},
	}
	actor := NewActor(around, order.Workload, 0)
	c := poolCommand{
		membership: &membership{
			actor: actor, id: order.Worker, told: actor.Record, owned: map[int]*ownership{},
		},
		replies: json.NewEncoder(output), preparing: map[int]time.Time{},
	}
	messages := make(chan commandMessage)
	go func() {
		defer close(messages)
		for lines, read := json.NewDecoder(input), 1; ; read++ {
			var message commandMessage
			if lines.Decode(&message) != nil {
				return
			}
			message.Read = read - len(miscount)
			messages <- message
		}
	}()
	return c.run(messages)
}

func (c poolCommand) run(messages <-chan commandMessage) error {
	ticks := time.NewTicker(loadTick)
	defer ticks.Stop()
	for last := time.Now(); ; {
		var replies []commandMessage
		select {
		case message, open := <-messages:
			if !open {
				return nil
			}
			replies = c.handle(message)
		case <-ticks.C:
			span := time.Since(last)
			last = last.Add(span)
			replies = c.tick(span)
		}
		for _, reply := range replies {
			if err := c.replies.Encode(reply); err != nil {
				return err
			}
		}
	}
}

func (c poolCommand) handle(m commandMessage) (replies []commandMessage) {
	key := PoolKey(m.Partition)
	switch m.Type {
	case "ping":
		replies = append(replies, commandMessage{Type: "pong", Read: m.Read})
	case "prepare":
		c.preparing[m.Partition] = time.Now().Add(preparationTime())
	case "discard":
		delete(c.preparing, m.Partition)
	case "assigned":
		delete(c.preparing, m.Partition)
		c.tell(history.Event{Op: OpAssigned, Key: key, Token: m.Token})
		c.owned[m.Partition] = &ownership{token: m.Token}
	case "revoked":
		delete(c.owned, m.Partition)
		c.tell(history.Event{Op: OpRevoked, Key: key, Token: m.Token, Until: history.Now()})
		replies = append(replies,
			commandMessage{Type: "released", Partition: m.Partition, Token: m.Token})
	}
	return replies
}

// tick reports load and finished preparations, and writes to the partition that has waited longest.
func (c poolCommand) tick(span time.Duration) (replies []commandMessage) {
	for partition, ready := range c.preparing {
		if time.Now().After(ready) {
			delete(c.preparing, partition)
			replies = append(replies, commandMessage{Type: "ready", Partition: partition})
		}
	}
	next := -1
	for partition, held := range c.owned {
		replies = append(replies,
			commandMessage{Type: "load", Partition: partition, Load: loadOf(partition, span)})
		if next < 0 || held.sure < c.owned[next].sure {
			next = partition
		}
	}
	if held := c.owned[next]; held != nil {
		held.sure = history.Now()
		if held.known || c.read(next, held) {
			c.record(c.actor.Record, next, held, history.Now(), c.actor.unique())
		}
	}
	return replies
}
