package resp

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/transporttest"
)

// A request that finds no memory waits for it, and keeps no other client from anything.
func TestLargeRequestsWaitForAPlace(t *testing.T) {
	d := openDoor(t, nil)
	d.server.largeRequests = newPlaces(1)
	large := request("MSET" + strings.Repeat(" k "+strings.Repeat("v", 60_000), 8))
	taken := func(n int) func() bool {
		return func() bool { return d.server.Stats().LargeRequests == n }
	}
	first, second, other := d.dial(), d.dial(), d.dial()
	first.send(large[:200_000])
	eventually(t, "the first has the place", taken(1))
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_, _ = second.conn.Write([]byte(large))
	}()
	other.doArguments("SET", "k", strings.Repeat("v", 64_000))
	other.want("PING", "+PONG")
	first.send(large[200_000:])
	for _, client := range []*guest{first, second} {
		if got := show(client.next()); got != "+OK" {
			t.Error(got)
		}
	}
	<-sent
	eventually(t, "the place is free", taken(0))
	first.want("PING", "+PONG")

	first.send(large[:200_000])
	eventually(t, "the first has a place again", taken(1))
	first.conn.Close()
	eventually(t, "a client that hangs up leaves it", taken(0))
}

// Large batches wait for each other, and small ones pass.
func TestLargeBatchesWaitForAPlace(t *testing.T) {
	node := transporttest.NewFrozenNode()
	release := make(chan struct{})
	var inside, most atomic.Int64
	node.Intercept = func(_ context.Context, ops []command.Op) error {
		if _, large := ops[0].(command.MultiSet); large {
			most.Store(max(most.Load(), inside.Add(1)))
			<-release
			inside.Add(-1)
		}
		return nil
	}
	d := openDoorOver(t, node, nil)
	d.server.largeBatches = newPlaces(1)
	large := request("MSET" + strings.Repeat(" k "+strings.Repeat("v", 9000), 2))
	clients := []*guest{d.dial(), d.dial(), d.dial()}
	for _, client := range clients {
		client.send(large)
	}
	eventually(t, "one has the place", func() bool { return inside.Load() == 1 })
	d.dial().want("SET small v", "+OK")
	close(release)
	for _, client := range clients {
		if got := show(client.next()); got != "+OK" {
			t.Error(got)
		}
	}
	if most.Load() != 1 {
		t.Errorf("%d large batches were carried out at once", most.Load())
	}
	eventually(t, "the place is free", func() bool { return d.server.largeBatches.taken() == 0 })
}

// Answers that may be as large as the state are worked out one at a time.
func TestLongAnswersHaveABatchEach(t *testing.T) {
	node := transporttest.NewFrozenNode()
	seen := &recorder{}
	node.Intercept = seen.intercept
	client := openDoorOver(t, node, nil).dial()
	const count = 20
	client.send(strings.Repeat(request("KEYS *"), count))
	for range count {
		if got := show(client.next()); got != "[]" {
			t.Fatal(got)
		}
	}
	seen.mu.Lock()
	defer seen.mu.Unlock()
	if len(seen.sizes) != count {
		t.Errorf("%d batches", len(seen.sizes))
	}
}

func TestMetricsTellTheMemoryInUse(t *testing.T) {
	d := openDoor(t, nil)
	registry := prometheus.NewRegistry()
	registry.MustRegister(d.server.Collector())
	client := d.dial()
	client.do("HELLO 3")
	client.do("EVENTS.SUBSCRIBE $")
	// An event from before the feed began is told from the node's log, and takes no memory here.
	eventually(t, "the feed has begun", func() bool { return d.server.Stats().Subscribers == 1 })
	acquireMany(d.dial(), "job", 1)
	nextEvent(client)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		metric := family.GetMetric()[0]
		got[family.GetName()] = metric.GetGauge().GetValue() + metric.GetCounter().GetValue()
	}
	for name, least := range map[string]float64{
		"coordd_redis_clients":              2,
		"coordd_redis_event_subscribers":    1,
		"coordd_redis_event_bytes":          100,
		"coordd_redis_request_buffer_bytes": 2 * 4096,
		"coordd_redis_commands_total":       3,
	} {
		if got[name] < least {
			t.Errorf("%s is %v, want %v or more", name, got[name], least)
		}
	}
}

func TestLargestRequestsAreAccepted(t *testing.T) {
	d := openDoor(t, nil)
	raise := []command.Op{command.RaiseVersion{Version: 8}}
	if _, err := d.node.Execute(t.Context(), d.node.OpenLane(), raise); err != nil {
		t.Fatal(err)
	}
	client := d.dial()
	arguments := strings.Repeat(" "+strings.Repeat("a", 30), command.MaxElementsPerRequest)
	client.want("EVAL return(#ARGV) 0"+arguments, ":100000")
	client.wantPrefix("EVAL return(#ARGV) 0 one"+arguments, "-LIMIT 100001 keys and arguments")
	client.want("MSET"+strings.Repeat(" k v", command.MaxElementsPerRequest), "+OK")
	eventually(t, "the places are free", func() bool {
		return d.server.largeRequests.taken()+d.server.hugeRequests.taken() == 0
	})
}

func TestLargeTransactionsShareALimit(t *testing.T) {
	d := openDoor(t, nil)
	const others = maxSharedQueueBytes - 100_000
	d.server.sharedQueueBytes.Store(others)
	queue := func(client *guest, values int) (last string) {
		client.want("MULTI", "+OK")
		for range values {
			last = show(client.doArguments("SET", "k", strings.Repeat("v", 50_000)))
		}
		return last
	}
	first, second := d.dial(), d.dial()
	if got := queue(first, 8); got != "+QUEUED" {
		t.Fatal(got)
	}
	if got := queue(second, 8); !strings.HasPrefix(got, "-LIMIT the open transactions") {
		t.Fatal(got)
	}
	second.conn.Close()
	first.wantPrefix("EXEC", "[")
	eventually(t, "the memory is given back", func() bool {
		return d.server.sharedQueueBytes.Load() == others
	})
}

func TestConnectionSubscribesTo10000Channels(t *testing.T) {
	client := openDoor(t, nil).dial()
	for first := 0; first < 10_000; first += 500 {
		line := "SUBSCRIBE"
		for i := range 500 {
			line += " " + strconv.Itoa(first+i)
		}
		client.send(request(line))
		for range 500 {
			if got := show(client.next()); !strings.Contains(got, "subscribe") || got[0] == '-' {
				t.Fatal(got)
			}
		}
	}
	client.wantPrefix("SUBSCRIBE"+strings.Repeat(" c", 7000),
		"-LIMIT a connection subscribes to at most 16384 channels")
}
