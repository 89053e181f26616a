package frame

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
)

func TestDelaysTravelOnlyIfRequestHasOne(t *testing.T) {
	r := request.New(request.Commands, 1, command.Delete{})
	requests := []request.Request{r, r}
	if first := Encode(request.Commands, requests)[0]; first != byte(request.Commands) {
		t.Errorf("an older leader would reject the first byte %#x", first)
	}
	requests[1].Delay = request.Delay{
		Sent: request.Reading{Clock: 1 << 31, Time: 9000 * time.Hour},
		Age:  time.Minute, Queued: time.Millisecond, Applied: 1 << 60,
	}
	requests = append(requests, requests[1])
	requests[2].Delay.Stall = request.Stall{
		Age: time.Hour, Paused: time.Second, Away: time.Minute, Applied: 1 << 59,
	}
	data := Encode(request.Commands, requests)
	got, err := decode(data)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range requests {
		if got[i].Delay != want.Delay || got[i].Class != want.Class {
			t.Errorf("request %d has class %d and delay %+v", i, got[i].Class, got[i].Delay)
		}
	}
	for length := range len(data) {
		if _, err := decode(data[:length]); err == nil {
			t.Errorf("the first %d bytes decode", length)
		}
	}
}

func TestDelayWithoutStallHasFormatOfMachineVersion14(t *testing.T) {
	const ms = time.Millisecond
	delay := request.Delay{
		Sent: request.Reading{Clock: 1<<32 - 1, Time: ms}, Age: 2 * ms, Queued: 3 * ms, Applied: 4,
	}
	if got := appendDelay(nil, delay); string(got) != "\xff\xff\xff\xff\x0f\x01\x02\x03\x04" {
		t.Errorf("the delay is encoded as %x", got)
	}
}
