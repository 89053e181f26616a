package upgrade

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
)

func TestNewCommandWaitsForVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		machine, index := fsm.New(), uint64(0)
		raise := func(version uint32) {
			index++
			commands := []command.Command{{Op: command.RaiseVersion{Version: version}}}
			machine.Apply(index, 1, command.AppendEntry(nil, command.Entry{Term: 1, Commands: commands}))
		}
		v := New(Config{
			Machine: machine, CommandTimeout: time.Minute, Monotonic: func() time.Duration { return 0 },
		})
		v.floor.Store(true) // so that any two versions can stand for the last two
		stream := func(ops ...command.Op) (replies []command.Reply) {
			deliver := func(some []command.Reply) { replies = append(replies, some...) }
			run := func(_ context.Context, r request.Request, deliver func([]command.Reply)) error {
				for range r.Ops {
					deliver([]command.Reply{command.OK()})
				}
				return nil
			}
			err := v.Stream(t.Context(), request.New(request.Commands, 1, ops...), deliver, run)
			if err != nil || len(replies) != len(ops) {
				t.Fatalf("got %+v and %v", replies, err)
			}
			return replies
		}
		older, newer := command.Get{}, command.HoldAbandon{}
		raise(command.SinceOf(newer) - 1)
		replies := stream(older, newer, older)
		if replies[0].IsError() || replies[2].IsError() ||
			!strings.Contains(string(replies[1].Text), "needs machine version 14") {
			t.Errorf("below the command's version: %+v", replies)
		}
		time.AfterFunc(time.Second, func() { raise(command.SinceOf(newer)) })
		if reply := stream(newer)[0]; reply.IsError() {
			t.Errorf("while the version is being raised: %s", reply.Text)
		}
	})
}
