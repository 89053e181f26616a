package loads

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// large is the longest value that a node takes.
var large = strings.Repeat("x", 64<<10)

// fill writes names, "k:BATCH:NUMBER" with a thousand numbers in each batch, without haste: it
// is the preparation of a load, not the load.
func fill(r *traffic.Run) {
	const clients = 4
	batches := r.Names / 1000
	r.Each(clients, func(client int) {
		c := r.Connect(r.Leader).Wait(time.Minute).Expect("BUSY", "LOADING")
		defer c.Close()
		for batch := client; batch < batches && !c.Failed(); {
			if answer, ok := c.Do(thousand(batch)...); ok && string(answer.Text) == "OK" {
				batch += clients
			}
		}
	})
}

// thousand is the command that writes the names of one batch.
func thousand(batch int) []string {
	const names = 1000
	command := make([]string, 0, 1+2*names)
	command = append(command, "MSET")
	for i := range names {
		command = append(command, fmt.Sprintf("k:%d:%d", batch, i), "v")
	}
	return command
}

// lasting is a time to live in milliseconds that outlasts the load and the checks after it.
func lasting(r *traffic.Run) string {
	return strconv.FormatInt((r.Duration + 5*time.Minute).Milliseconds(), 10)
}

// short is a time to live in milliseconds that a holder never needs. So long does a lock stay taken
// whose holder did not get the answer, since the leader was killed.
const short = "5000"

// each is a pipeline that repeats the same commands.
func each(commands [][]string) func(i int) []string {
	return func(i int) []string { return commands[i%len(commands)] }
}

// steps follows a pipeline that does the same n things to one name after the other. What was
// refused has not happened, so what comes behind it on that name is answered otherwise.
type steps struct{ n, next, refused int }

func newSteps(n int) *steps { return &steps{n: n, refused: -1} }

// sure reports whether everything before this answer on the same name was carried out. It must see
// every answer that is no refusal.
func (s *steps) sure(i int) bool {
	if i != s.next {
		s.refused = (i - 1) / s.n
	}
	s.next = i + 1
	return i/s.n != s.refused
}

// calm returns what reports whether no node was killed since.
func calm(r *traffic.Run) func() bool {
	before := r.Killed()
	return func() bool { return r.Killed() == before }
}

// persist sends a pipeline of commands that may be repeated until each was carried out, through the
// next node when one fails. It returns the connection that it used last.
func persist(r *traffic.Run, c *traffic.Conn, n int, command func(i int) []string) *traffic.Conn {
	const attempts = 20
	for range attempts {
		done := 0
		if c.Pipeline(n, command, func(int, wire.Value) { done++ }); done == n {
			return c
		}
		c.Close()
		c = r.Connect(c.Node + 1).Wait(time.Minute)
	}
	r.Unjudged(fmt.Sprintf("a pipeline was not carried out in %d attempts", attempts))
	return c
}

// isOK notes every answer that is not OK.
func isOK(r *traffic.Run) func(int, wire.Value) {
	return func(i int, answer wire.Value) {
		if string(answer.Text) != "OK" {
			r.Wrong("answer %d is %s, not OK", i, traffic.Show(answer))
		}
	}
}

// text and number read a field of an answer, empty and 0 when it is not there.
func text(answer wire.Value, name string) string {
	value, _ := answer.Lookup(name)
	return string(value.Text)
}

func number(answer wire.Value, name string) int64 {
	value, _ := answer.Lookup(name)
	n, _ := value.Int()
	return n
}

// session is an open session.
type session struct{ id, secret string }

// with is how a command says that it comes from the session.
func (s session) with(command ...string) []string {
	return append(command, "SESSION", s.id, s.secret)
}

// openSession opens a session that needs no renewal.
func openSession(r *traffic.Run, c *traffic.Conn) (session, bool) {
	answer, ok := c.Do("SESSION.OPEN", "PX", lasting(r))
	if !ok {
		return session{}, false
	}
	s := session{text(answer, "session"), text(answer, "secret")}
	if s.id == "" || s.secret == "" {
		r.Wrong("SESSION.OPEN answered no session but %s", traffic.Show(answer))
		return s, false
	}
	return s, true
}

// size asks how many keys there are, and -1 without an answer.
func size(c *traffic.Conn) int64 {
	answer, ok := c.Do("DBSIZE")
	if !ok {
		return -1
	}
	return answer.Integer
}
