package fsm

import "github.com/coordd/coordd/fsm/command"

// waitEdge is an edge of a wait cycle: one owner waits for a name that another owner holds or is
// queued for ahead of it.
type waitEdge struct {
	waits party
	name  string
	by    party
}

// shortestCycle returns the shortest path from a blocked party back to itself through blocked
// parties. It is a breadth-first search.
func shortestCycle(start *contender) []waitEdge {
	reachedBy := map[party]waitEdge{}
	seen := map[*line]int{} // length of the prefix of each line that was already searched
	queue := []*contender{start}
	for len(queue) > 0 {
		c := queue[0]
		queue = queue[1:]
		for _, w := range c.wants {
			if w.served {
				continue
			}
			for _, p := range w.places {
				for i := seen[p.line]; i < p.before; i++ {
					by := p.line.stands[i].by
					if by.free || by == c {
						continue
					}
					edge := waitEdge{c.party, p.line.key.key, by.party}
					if by == start {
						return unwind(reachedBy, start.party, edge)
					}
					if _, known := reachedBy[by.party]; !known {
						reachedBy[by.party] = edge
						queue = append(queue, by)
					}
				}
				if c != start { // later waiters must still be able to find the start's own positions
					seen[p.line] = max(seen[p.line], p.before)
				}
			}
		}
	}
	return []waitEdge{{start.party, start.wants[0].a.names[0], start.party}}
}

// unwind returns the path that ends with last, in order.
func unwind(reachedBy map[party]waitEdge, start party, last waitEdge) []waitEdge {
	cycle := []waitEdge{last}
	for at := last.waits; at != start; at = cycle[len(cycle)-1].waits {
		cycle = append(cycle, reachedBy[at])
	}
	for i, j := 0, len(cycle)-1; i < j; i, j = i+1, j-1 {
		cycle[i], cycle[j] = cycle[j], cycle[i]
	}
	return cycle
}

// maxReportedEdges limits the edges that an error lists. The full length is reported separately.
const maxReportedEdges = 32

// deadlockReply rejects a wait that would never end and describes the cycle.
func deadlockReply(name string, cycle []waitEdge) command.Reply {
	var links []command.Details
	for _, edge := range cycle[:min(len(cycle), maxReportedEdges)] {
		link := new(command.Details).
			Text("session", idText(edge.waits.session)).Text("owner", edge.waits.owner).
			Text("waits_for", edge.name).
			Text("held_by_session", idText(edge.by.session)).Text("held_by_owner", edge.by.owner)
		links = append(links, *link)
	}
	length := len(cycle)
	return command.Errorf(command.CodeDeadlock,
		"waiting for %s would cause a deadlock among %d owners; release your locks and retry",
		quote(name), length).
		With(new(command.Details).
			Text("name", name).Number("length", int64(length)).List("cycle", links))
}
