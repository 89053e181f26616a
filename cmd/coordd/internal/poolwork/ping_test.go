package poolwork

import (
	"errors"
	"testing"
	"time"
)

// pass lets time pass and writes the pings that are due. It returns their number.
func pass(p *pings, span time.Duration) (sent int, err error) {
	for range span / pingTick {
		due, err := p.tick()
		if err != nil {
			return sent, err
		}
		if due {
			p.count(true)
			sent++
		}
	}
	return sent, nil
}

// afterFirstPing returns the state after "joined" and the first "ping".
func afterFirstPing(timeout time.Duration) *pings {
	p := &pings{timeout: timeout}
	p.count(false)
	p.count(true)
	return p
}

func TestCommandThatNeverAnswersGetsFewPings(t *testing.T) {
	sent, err := pass(afterFirstPing(time.Second), 7*24*time.Hour)
	if err != nil || sent < 10 || sent > 20 {
		t.Errorf("%d pings in a week: %v", sent, err)
	}
}

func TestCommandMustKeepAnswering(t *testing.T) {
	for _, timeout := range []time.Duration{3 * time.Second, 30 * time.Second, 5 * time.Minute} {
		p := afterFirstPing(timeout)
		for range 100 {
			if err := p.pong(p.written, ""); err != nil {
				t.Fatal(err)
			}
			if sent, err := pass(p, pingInterval); sent != 1 || err != nil {
				t.Fatalf("%d pings: %v", sent, err)
			}
		}
		_, early := pass(p, timeout)
		p.progress()
		_, afterReply := pass(p, timeout)
		_, late := pass(p, pingTick)
		if early != nil || afterReply != nil || late == nil {
			t.Errorf("timeout %v: got %v, %v and %v, want only the last", timeout, early, afterReply, late)
		}
	}
}

func TestMissedPingIsNoticed(t *testing.T) {
	p := afterFirstPing(30 * time.Second)
	read := int64(2)
	if err := p.pong(read, ""); err != nil {
		t.Fatal(err)
	}
	_, _ = pass(p, pingInterval) // the command misses this ping
	for range time.Minute / pingTick {
		sent, err := pass(p, pingTick)
		if sent > 0 {
			read++
			err = p.pong(read, "")
		}
		if err != nil {
			return
		}
	}
	t.Error("the command was not stopped")
}

func TestPongsAreMatchedInOrder(t *testing.T) {
	p := afterFirstPing(time.Minute)
	p.count(false)
	p.count(true)
	if err := p.pong(2, "no database"); err != nil || p.healthy(t.Context()) == nil {
		t.Errorf("got %v, and the health %v", err, p.healthy(t.Context()))
	}
	for _, wrong := range []int64{3, 5} {
		if _, is := errors.AsType[*unresponsiveError](p.pong(wrong, "")); !is {
			t.Errorf("the count %d was accepted", wrong)
		}
	}
	if err := errors.Join(p.pong(4, ""), p.healthy(t.Context())); err != nil {
		t.Error(err)
	}
	if err := p.pong(4, ""); !errors.Is(err, errNoPing) {
		t.Errorf("a second answer: %v", err)
	}
}
