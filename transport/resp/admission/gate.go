package admission

import (
	"container/list"
	"math"
	"sync"
	"time"
)

const (
	// placesPerProcessor is how many connections are let in at once, however slow commands are.
	placesPerProcessor = 4
	// mostPlaces bounds what fast commands add.
	mostPlaces = 4096
	// placeTime is how long a place is kept. A client that does not read, or a cluster without a
	// leader, must not close the gate.
	placeTime = 25 * time.Millisecond
	// When the first in line has waited for inOrder, every other place goes to the last. So a client
	// that comes after a crowd does not wait for all of it.
	inOrder = 100 * time.Millisecond
	// When the first in line has waited for patience, the places double every doubling. So 10,000
	// connections are all in within 1.3 s, which is less than clients wait for an answer.
	patience = 750 * time.Millisecond
	doubling = 50 * time.Millisecond
)

// Gate lets connections in. It has more places while commands are fast, and fewer while they are
// slow. Its methods may be called from any goroutine. A nil Gate holds nobody up.
type Gate struct {
	least     float64       // places
	byteTime  float64       // nanoseconds, see Pace
	timer     *time.Timer   // runs while somebody waits
	mu        sync.Mutex    // guards all below
	places    float64       // at least least
	inside    list.List     // of *Place, oldest first
	waiting   list.List     // likewise
	fastest   time.Duration // of recent commands
	slowAt    time.Time     // when a command was slow last
	pacedTo   time.Time     // when the bytes that were paced so far are due
	waited    int64
	paced     int64
	lastsTurn bool // the last in line got the latest place
}

// Place is one connection's passage through a gate.
type Place struct {
	gate    *Gate
	since   time.Time     // in line, then inside
	element *list.Element // of inside; nil when the place was given up or has run out
	in      chan struct{} // closed when it is let in; nil when it did not wait
}

// NewGate makes the gate of a node that has so many processors, at least one.
func NewGate(processors int) *Gate {
	g := &Gate{
		least:    float64(processors * placesPerProcessor),
		byteTime: float64(time.Second) / float64(processors*bytesPerProcessor),
	}
	g.places = g.least
	g.timer = time.AfterFunc(placeTime, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.admit(time.Now())
	})
	g.timer.Stop()
	return g
}

// Enter waits for a place, for about 1.3 s at most.
func (g *Gate) Enter() *Place {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	p := &Place{gate: g, since: time.Now()}
	if g.waiting.Len() == 0 && float64(g.inside.Len()) < g.places {
		p.element = g.inside.PushBack(p)
		g.mu.Unlock()
		return p
	}
	p.in = make(chan struct{})
	g.waiting.PushBack(p)
	g.waited++
	g.admit(p.since)
	g.mu.Unlock()
	<-p.in
	return p
}

// Leave gives the place to the next in line. It does nothing the second time, or for nil.
func (p *Place) Leave() {
	if p == nil {
		return
	}
	g := p.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.free(p)
	if g.waiting.Len() > 0 {
		g.admit(time.Now())
	}
}

// Delayed reports whether the connection had to wait for the place.
func (p *Place) Delayed() bool { return p != nil && p.in != nil }

// Waited counts the connections that found no place at once.
func (g *Gate) Waited() int64 {
	if g == nil {
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.waited
}

func (g *Gate) free(p *Place) {
	if p.element != nil {
		g.inside.Remove(p.element)
		p.element = nil
	}
}

// admit lets in those for whom there is room.
func (g *Gate) admit(now time.Time) {
	for p := first(&g.inside); p != nil && now.Sub(p.since) >= placeTime; p = first(&g.inside) {
		g.free(p)
	}
	for p := first(&g.waiting); p != nil; p = first(&g.waiting) {
		overdue := max(now.Sub(p.since)-patience, 0)
		if float64(g.inside.Len()) >= g.places*math.Exp2(float64(overdue)/float64(doubling)) {
			g.timer.Reset(placeTime - now.Sub(first(&g.inside).since))
			return
		}
		next := g.waiting.Front()
		if g.lastsTurn = !g.lastsTurn && now.Sub(p.since) > inOrder; g.lastsTurn {
			next = g.waiting.Back()
		}
		p, _ = g.waiting.Remove(next).(*Place)
		p.since, p.element = now, g.inside.PushBack(p)
		close(p.in)
	}
}

func first(places *list.List) *Place {
	if places.Len() == 0 {
		return nil
	}
	p, _ := places.Front().Value.(*Place)
	return p
}
