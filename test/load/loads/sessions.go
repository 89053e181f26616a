package loads

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// sessionLocks has 40 sessions pipeline the acquire and release of 500 locks each. Tokens must
// increase.
func sessionLocks(r *traffic.Run) {
	const clients, names = 40, 500
	r.Begin()
	r.Each(clients, func(client int) {
		last, granted := make([]int64, names), make([]int, 0, names)
		for r.Going() {
			c := r.Connect(client)
			s, ok := openSession(r, c)
			if !ok {
				c.Close()
				continue
			}
			name := func(i int) string { return fmt.Sprintf("session-lock:%d:%d", client, i) }
			granted = granted[:0]
			c.Pipeline(names, func(i int) []string { return s.with("LOCK.ACQUIRE", name(i)) },
				func(i int, reply wire.Value) {
					token := number(reply, "token")
					if token <= last[i] {
						r.Wrong("token %d follows token %d", token, last[i])
					}
					last[i], granted = token, append(granted, i)
				})
			c.Pipeline(len(granted), func(i int) []string {
				lock := granted[i]
				return s.with("LOCK.RELEASE", name(lock), strconv.FormatInt(last[lock], 10))
			}, isOK(r))
			if c.Failed() { // the session still holds locks that the next round needs
				c = r.Connect(client + 1)
			}
			c.Do("SESSION.CLOSE", s.id, s.secret)
			c.Close()
		}
	})
}

// sessionEnd repeatedly closes a session that holds 20,000 locks. 2,000 of them must go to a
// waiting session, and the rest must become free.
func sessionEnd(r *traffic.Run) {
	for round := 0; round == 0 || r.Going(); round++ {
		endSession(r, round)
	}
}

// endSession runs one round. The first round begins the load after its setup.
func endSession(r *traffic.Run, round int) {
	const names, awaited = 20_000, 2000
	c := r.Connect(r.Leader).Wait(time.Minute)
	defer func() { c.Close() }()
	undisturbed := noKillSince(r)
	name := func(i int) string { return fmt.Sprintf("ending:%d:%d", round, i) }
	owner, _ := openSession(r, c)
	next, ok := openSession(r, c)
	if !ok {
		if round == 0 {
			r.Begin()
		}
		return
	}
	c.Pipeline(names, func(i int) []string { return owner.with("LOCK.ACQUIRE", name(i)) }, nil)
	c.Pipeline(awaited, func(i int) []string {
		return append(next.with("LOCK.ACQUIRE", name(i)), "WAIT", "120000", "ASYNC")
	}, func(_ int, reply wire.Value) {
		if number(reply, "queued") != 1 {
			r.Wrong("the only waiter has queue position %d", number(reply, "queued"))
		}
	})
	if round == 0 {
		r.Begin()
	}
	begun := time.Now()
	c.Do("SESSION.CLOSE", owner.id, owner.secret)
	closed := time.Since(begun)
	var holds, waits int64
	all := r.Until(5*time.Second, func() bool {
		reply, _ := c.Do("SESSION.INFO", next.id)
		holds, waits = number(reply, "holds_total"), number(reply, "waits_total")
		return holds == awaited && waits == 0 || !undisturbed()
	})
	if !all {
		r.Wrong("the session that waited for %d locks has %d and waits for %d", awaited, holds, waits)
	}
	if round == 0 {
		r.Fact("the first session was closed in %s; %d waiters had their locks %s after the command",
			closed.Round(time.Millisecond), awaited, time.Since(begun).Round(time.Millisecond))
	}
	for i := awaited; i < names && undisturbed(); i += 997 {
		if reply, ok := c.Do("LOCK.INFO", name(i)); ok && text(reply, "state") != "free" {
			r.Wrong("a lock of a session that was closed is %s", text(reply, "state"))
		}
	}
	if c.Failed() {
		c = r.Connect(r.Leader + 1)
	}
	c.Do("SESSION.CLOSE", next.id, next.secret)
}

// openSessions repeatedly opens, renews and closes 50,000 sessions in pipelines.
func openSessions(r *traffic.Run) {
	r.Begin()
	for round := 0; round == 0 || r.Going(); round++ {
		openAndClose(r)
	}
}

func openAndClose(r *traffic.Run) {
	const clients, each = 50, 1000
	var mu sync.Mutex
	ids := map[string]bool{}
	r.Each(clients, func(client int) {
		c := r.Connect(client)
		defer c.Close()
		var open []session
		c.Pipeline(
			each,
			func(int) []string { return []string{"SESSION.OPEN", "PX", "60000"} },
			func(_ int, reply wire.Value) {
				s := session{text(reply, "session"), text(reply, "secret")}
				open = append(open, s)
				mu.Lock()
				defer mu.Unlock()
				if s.id == "" || ids[s.id] {
					r.Wrong("SESSION.OPEN returned session %q, want a new one", s.id)
				}
				ids[s.id] = true
			},
		)
		c.Pipeline(
			len(open),
			func(i int) []string { return []string{"SESSION.RENEW", open[i].id, open[i].secret} },
			func(i int, reply wire.Value) {
				if id := text(reply, "session"); id != open[i].id {
					r.Wrong("SESSION.RENEW of %s returned session %q", open[i].id, id)
				}
			},
		)
		c.Pipeline(
			len(open),
			func(i int) []string { return []string{"SESSION.CLOSE", open[i].id, open[i].secret} },
			isOK(r),
		)
	})
}

// keepalives renews 3,000 sessions once a second over 30 connections, while 30 others pipeline
// writes. No session may expire.
func keepalives(r *traffic.Run) {
	const clients, each, ttl = 30, 100, 10_000
	open := make([][]session, clients)
	r.Each(clients, func(client int) {
		c := r.Connect(client)
		defer c.Close()
		c.Pipeline(each, func(int) []string { return []string{"SESSION.OPEN", "PX", strconv.Itoa(ttl)} },
			func(_ int, reply wire.Value) {
				open[client] = append(open[client], session{text(reply, "session"), text(reply, "secret")})
			})
	})
	r.Begin()
	var renewals atomic.Int64
	r.Each(2*clients, func(client int) {
		if client >= clients {
			for r.Going() {
				c := r.Connect(client)
				c.Pipeline(2000, func(i int) []string {
					return []string{"SET", "busy:" + strconv.Itoa(i), "v"}
				}, isOK(r))
				c.Close()
			}
			return
		}
		c := r.Connect(client)
		defer func() { c.Close() }()
		for mine := open[client]; r.Going(); {
			if c.Failed() {
				c = r.Connect(client)
			}
			// An expired session returns NOSESSION, which fails the load.
			renewed := c.Pipeline(len(mine), func(i int) []string {
				return []string{"SESSION.RENEW", mine[i].id, mine[i].secret}
			}, nil)
			renewals.Add(int64(renewed))
			r.Sleep(ttl / 10 * time.Millisecond)
		}
	})
	r.Fact("%d renewals", renewals.Load())
}

// elections has 300 candidates campaign in five elections. Each leader resigns immediately. An
// election must never have two leaders.
func elections(r *traffic.Run) {
	const clients, electionCount = 300, 5
	r.Begin()
	leading := make([]atomic.Int32, electionCount)
	var terms atomic.Int64
	campaign := func(client int) {
		c := r.Connect(client).Wait(longWait)
		s, ok := openSession(r, c)
		election := client % electionCount
		name := "post:" + strconv.Itoa(election)
		for ok && r.Going() && !c.Failed() {
			grant, won := c.Do(append(s.with("ELECTION.CAMPAIGN", name, "VALUE", "v"), "WAIT", "60000")...)
			if !won {
				continue
			}
			if leading[election].Add(1) != 1 {
				r.Wrong("an election has two leaders")
			}
			terms.Add(1)
			leading[election].Add(-1)
			c.Do(s.with("ELECTION.RESIGN", name, text(grant, "waiter"))...)
		}
		if c.Failed() { // the session may have won without a reply
			c = r.Connect(client + 1)
		}
		if ok {
			c.Do("SESSION.CLOSE", s.id, s.secret)
		}
		c.Close()
	}
	r.Each(clients, func(client int) {
		for r.Going() {
			campaign(client)
		}
	})
	r.Fact("%d terms", terms.Load())
}
