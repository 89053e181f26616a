package loads

import (
	"fmt"
	"strconv"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// mixed has 60 clients on all nodes pipeline commands of every family, and checks that the replies
// match their commands.
func mixed(r *traffic.Run) {
	const clients, repeats = 60, 10
	c := r.Connect(r.Leader)
	c.Do("POOL.CREATE", "mixed", "PARTITIONS", "1024", "DEBOUNCE", "100")
	c.Close()
	r.Begin()
	r.Each(clients, func(client int) {
		for r.Going() {
			c := r.Connect(client).Expect("HELD", "NOWORKER", "WORKERBUSY", "CONFLICT")
			s, ok := openSession(r, c)
			if !ok {
				c.Close()
				continue
			}
			worker, candidate := "w"+strconv.Itoa(client), "e"+strconv.Itoa(client%5)
			own := fmt.Sprintf("mixed:%d", client)
			campaign := []string{"OWNER", worker, "WAIT", "60000", "ASYNC"}
			commands := [][]string{
				{"SET", own, "v", "PX", "60000"},
				{"GET", own},
				s.with("POOL.JOIN", "mixed", worker),
				s.with("POOL.ASSIGNMENT", "mixed", worker),
				{"POOL.TABLE", "mixed"},
				append(s.with("ELECTION.CAMPAIGN", candidate, "VALUE", "v"), campaign...),
				{"ELECTION.LEADER", candidate},
				{"FENCE", own, "v"},
				{"LOCK.INFO", candidate},
				{"SESSION.RENEW", s.id, s.secret},
				{"LOCK.LIST", "COUNT", "1000"},
				{"EVENTS.READ", "$"},
				{"SEMAPHORE.ACQUIRE", "mixed-semaphore", "10", "PX", "100"},
				{"MGET", own, "absent"},
				s.with("POOL.LEAVE", "mixed", worker),
			}
			for r.Going() && !c.Failed() {
				c.Pipeline(repeats*len(commands), each(commands), func(i int, reply wire.Value) {
					name, right := commands[i%len(commands)][0], true
					switch name {
					case "SET":
						right = string(reply.Text) == "OK"
					case "GET":
						right = string(reply.Text) == "v"
					case "FENCE":
						right = reply.Integer > 0
					case "MGET":
						right = len(reply.Elements) == 2 && string(reply.Elements[0].Text) == "v"
					case "SESSION.RENEW":
						right = text(reply, "session") == s.id
					}
					if !right {
						r.Wrong("%s returned %s", name, traffic.Show(reply))
					}
				})
			}
			c.Do("SESSION.CLOSE", s.id, s.secret)
			c.Close()
		}
	})
}
