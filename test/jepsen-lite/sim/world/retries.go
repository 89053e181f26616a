package world

import (
	"fmt"
	"slices"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// reliance is a hold that a client used, up to the moment before it sent its release.
type reliance struct {
	name   command.Name
	id     command.WaiterID // an owner can hold a read lock twice with the same token
	holder string
	until  moment
}

// retryHold abandons an acquire and repeats it as the same owner. The first request, its cancel and
// the retry arrive in any order, as they may from a client that cancels in the background.
func (s *numberedSession) retryHold() {
	c, acquire, asked := s.client, s.draw(), s.client.world.now()
	acquire.Owner = "retry-" + c.unique()
	name := command.Name{Key: acquire.Names[0]}
	s.number++
	first := command.Numbered{By: acquire.By, Number: s.number, Op: acquire}
	cancel := command.HoldCancel{Name: name.Key, By: acquire.By, Number: first.Number}
	var reply command.Reply
	result, retried := failed, false
	steps := []func(){
		func() {
			// A waiter ID names one request only if the grant came before the retry.
			granted, _ := c.ask(first)
			if !retried && integer(granted, "token") > 0 && c.chance.IntN(2) == 0 {
				cancel.Waiter, _ = command.ParsePosition(text(granted, "waiter"))
				cancel.Number = 0
			}
		},
		func() { _, _ = c.ask(cancel) },
		func() { reply, result = s.numbered(acquire); retried = true },
	}
	for _, step := range c.chance.Perm(len(steps)) {
		steps[step]()
	}
	if result == done && integer(reply, "queued") > 0 {
		reply, result = s.await(name, text(reply, "waiter"))
	}
	_, _ = c.ask(cancel) // clients repeat cancels
	token := command.Token(integer(reply, "token"))
	if result != done || token == 0 {
		return
	}
	holder := fmt.Sprintf("session %s owner %s", s.id, acquire.Owner)
	c.granted(name, holder, reply, asked)
	c.rest(150 * time.Millisecond)
	id, _ := command.ParsePosition(text(reply, "waiter")) // judgeReliances reports a missing one
	add(c.world.history, &c.world.history.reliances, reliance{name, id, holder, c.world.now()})
	_, _ = s.numbered(command.HoldRelease{
		Name: name.Key, Hold: command.HoldRef{Token: token}, By: acquire.By, Owner: acquire.Owner,
	})
}

// judgeReliances checks that no cancel ended a hold while a retry relied on it. judgeRenewals
// covers the holds that ended with their sessions.
func (w *world) judgeReliances() {
	w.counts["retried holds"] = len(w.history.reliances)
	for _, one := range w.history.reliances {
		holds := w.record.holds[one.name]
		i := slices.IndexFunc(holds, func(h *hold) bool { return h.id == one.id })
		if i < 0 {
			w.violate(durable, "%q relied on hold %s of %q, which was never committed",
				one.holder, one.id, one.name.Key)
			continue
		}
		if h := holds[i]; h.reason == fsm.ReasonCancelled && h.ended.order < one.until.order {
			w.violate(liveContexts, "%q relied on %q until %s, and a cancel ended the hold at %s",
				one.holder, one.name.Key, one.until.at, h.ended.at)
		}
	}
}
