package traffic

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Message is a line that the process of a load writes.
type Message struct {
	Ready  bool    `json:"ready,omitempty"`
	Heard  bool    `json:"heard,omitempty"` // that a node is killed
	Report *Report `json:"report,omitempty"`
}

// Orders are the words of the parent.
const (
	Go     = "go"
	Killed = "killed"
)

// Serve runs a load as its own process, with the parent at the other ends of the two streams.
func Serve(
	ctx context.Context,
	plan Plan,
	load func(*Run),
	orders io.Reader,
	messages io.Writer,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &Run{Plan: plan, ctx: ctx, tally: newTally(), killed: make([]atomic.Bool, len(plan.Nodes))}
	begin := make(chan struct{})
	var writing sync.Mutex
	say := func(m Message) error {
		writing.Lock()
		defer writing.Unlock()
		return json.NewEncoder(messages).Encode(m)
	}
	go func() {
		defer cancel() // without its parent a load has nothing to do
		r.follow(orders, begin, say)
	}()
	began := false
	r.begin = func() error {
		if began {
			return errors.New("it began before")
		}
		began = true
		if err := say(Message{Ready: true}); err != nil {
			return err
		}
		select {
		case <-begin:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	load(r)
	if !began {
		return fmt.Errorf("the load %s has ended without a beginning", plan.Load)
	}
	report := r.tally.snapshot()
	return say(Message{Report: &report})
}

// follow does what the parent says, until that is gone.
func (r *Run) follow(orders io.Reader, begin chan<- struct{}, say func(Message) error) {
	for lines := bufio.NewScanner(orders); lines.Scan(); {
		order, argument, _ := strings.Cut(lines.Text(), " ")
		switch order {
		case Go:
			close(begin)
		case Killed:
			if node, err := strconv.Atoi(argument); err == nil && node >= 0 && node < len(r.killed) {
				r.last.Store(time.Now().UnixNano())
				r.killed[node].Store(true)
			}
			if say(Message{Heard: true}) != nil {
				return
			}
		}
	}
}
