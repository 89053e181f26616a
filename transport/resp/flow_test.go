package resp

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Config.OutputBytes does not limit the size of replies for a client that reads them.
func TestLargeRepliesAreStreamed(t *testing.T) {
	t.Parallel()
	const bytes, count = 60_000, 30
	change := func(config *setup) { config.OutputBytes = 100_000 }
	client := openDoor(t, change).dial()
	value := strings.Repeat("v", bytes)
	client.doArguments("SET", "k", value)
	client.send(strings.Repeat(request("GET k"), count))
	for i := range count {
		if got := client.next(); string(got.Text) != value {
			t.Fatalf("GET %d returned %d bytes", i, len(got.Text))
		}
	}
	all := client.do("MGET" + strings.Repeat(" k", count))
	if len(all.Elements) != count || string(all.Elements[count-1].Text) != value {
		t.Errorf("MGET returned %d values", len(all.Elements))
	}
	client.want("PING", "+PONG")
}

// A push must not be inserted into a reply that is written in chunks.
func TestPushesWaitForStreamedReply(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client, other := d.dial(), d.dial()
	client.doArguments("SET", "k", strings.Repeat("v", 60_000))
	client.do("HELLO 3")
	client.do("EVENTS.SUBSCRIBE $")
	const locks, rounds, keys = 200, 20, 50
	go func() {
		var all strings.Builder
		for i := range locks {
			all.WriteString(request(fmt.Sprintf("LOCK.ACQUIRE job%d PX 50000", i)))
		}
		_, _ = other.conn.Write([]byte(all.String()))
	}()
	client.send(strings.Repeat(request("MGET"+strings.Repeat(" k", keys)), rounds))
	pushes, answers := 0, 0
	for pushes < locks || answers < rounds {
		switch value := client.next(); {
		case value.Type == wire.Push:
			pushes++
		case len(value.Elements) == keys:
			answers++
		default:
			t.Fatalf("got %.100s", show(value))
		}
	}
}

func TestWriteTimeoutClosesAndCountsConnection(t *testing.T) {
	// Not parallel: the write timeout is short.
	d := openDoor(t, func(config *setup) { config.WriteTimeout = 200 * time.Millisecond })
	client, other := d.dial(), d.dial()
	client.doArguments("SET", "k", strings.Repeat("v", 60_000))
	client.send(strings.Repeat(request("GET k"), 500))
	closed := func() bool { return d.server.Stats().ConnectionsUnread == 1 }
	eventually(t, "the client was closed", closed)
	other.want("PING", "+PONG")
}
