package campaign

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"
)

// event is a fault injected at one of a holder's steps. A step is a statement, a commit or a
// request.
type event int

const (
	nothing      event = iota
	stopped            // the holder is paused before the step
	requestLost        // the connection breaks before the server gets the request
	responseLost       // the connection breaks after the server executed the request
	requestLate        // the connection breaks, and the server executes the request later
	events
)

// errBroken is the error that a holder gets for a lost request or response.
var errBroken = errors.New("the connection broke")

// holder is a simulated process that holds the lock.
type holder struct {
	name  string
	token uint64

	mu     sync.Mutex
	steps  int // steps taken so far
	at     int // the step at which the event occurs
	event  event
	pauses bool // whether the holder is also paused after a lost or delayed message
	paused chan struct{}
	resume chan struct{}
	late   sync.WaitGroup // delayed messages in flight
}

func newHolder(name string, token uint64, random *rand.Rand, steps int) *holder {
	return &holder{
		name: name, token: token, at: random.IntN(steps), event: event(random.IntN(int(events))),
		pauses: random.IntN(2) == 0, paused: make(chan struct{}), resume: make(chan struct{}),
	}
}

// step counts a step and returns its fault. It blocks while the holder is paused.
func (h *holder) step(ctx context.Context) event {
	if h == nil {
		return nothing
	}
	h.mu.Lock()
	now := h.steps == h.at
	h.steps++
	h.mu.Unlock()
	if !now {
		return nothing
	}
	if h.event == stopped {
		h.pause(ctx)
		return nothing
	}
	return h.event
}

// afterBreak is called when a message was lost, before the holder gets the error.
func (h *holder) afterBreak(ctx context.Context) {
	if h.pauses {
		h.pause(ctx)
	}
}

func (h *holder) pause(ctx context.Context) {
	close(h.paused)
	select {
	case <-h.resume:
	case <-ctx.Done():
	}
}

// later delivers a message after a short random delay.
func (h *holder) later(arrive func()) {
	h.late.Go(func() {
		time.Sleep(rand.N(20 * time.Millisecond))
		arrive()
	})
}
