package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/transporttest"
)

func TestShortGrants(t *testing.T) {
	t.Parallel()
	const full = "token remaining_ms now_ms deadline_ms waiter mode name names count until_ms " +
		"waited_ms permits limit"
	for _, protocol := range []string{"2", "3"} {
		g := openDoorOver(t, transporttest.NewFrozenNode(), nil).dial()
		g.send(request("HELLO " + protocol))
		g.next()
		session, number := g.session("PX 60000"), 0
		wantFields := func(line, want string) {
			t.Helper()
			g.send(request(line))
			var fields []string
			for i, element := range g.next().Elements {
				if i%2 == 0 {
					fields = append(fields, string(element.Text))
				}
			}
			if got := strings.Join(fields, " "); got != want {
				t.Errorf("RESP%s, %s: fields %q, want %q", protocol, line, got, want)
			}
		}
		numbered := func(line string) string {
			number++
			return fmt.Sprintf("%s SESSION %s REQUEST %d", line, session, number)
		}
		wantFields(numbered("LOCK.ACQUIRE before"), full)
		g.want("CLIENT CAPA CONCURRENT short-grants", "+OK")
		wantFields(numbered("LOCK.ACQUIRE a OWNER me"), "token waiter")
		wantFields(numbered("LOCK.ACQUIRE a OWNER me REENTRANT"), "token waiter count")
		wantFields(numbered("LOCK.ACQUIRE b WAIT 1000 ASYNC MAXHOLD 5000"), "token waiter until_ms")
		wantFields(numbered("SEMAPHORE.ACQUIRE c 3 PERMITS 2"), "token waiter")
		wantFields(numbered("LOCK.ACQUIRE a WAIT 1000 ASYNC"), "queued waiter name now_ms deadline_ms")
		wantFields("LOCK.ACQUIRE lease PX 5000", full)
		g.send(request(numbered("LOCK.ACQUIRE b")))
		if refusal := string(g.next().Text); !strings.HasPrefix(refusal, "HELD ") {
			t.Errorf("got %q, want HELD", refusal)
		}

		// Each request has the form that was chosen when it was read.
		g.send(request("CLIENT CAPA FULL-GRANTS") + request(numbered("LOCK.ACQUIRE d")) +
			request("CLIENT CAPA SHORT-GRANTS") + request(numbered("LOCK.ACQUIRE e")))
		for _, fields := range []int{0, 13, 0, 2} {
			if got := len(g.next().Elements) / 2; got != fields {
				t.Errorf("RESP%s: a pipelined reply has %d fields, want %d", protocol, got, fields)
			}
		}
		g.want("RESET", "+RESET")
		wantFields(numbered("LOCK.ACQUIRE after"), full)
	}
}
