package native

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// withPoolTimes adds Unix times to the reply of POOL.INFO or POOL.LIST. Unlike cluster time, their
// differences include outages.
func withPoolTimes(parse parser) parser {
	return func(r request) (Call, *command.Reply) {
		call, refusal := parse(r)
		recorder := r.service.recorder
		if refusal != nil || recorder == nil {
			return call, refusal
		}
		call.filter = func(reply command.Reply) command.Reply {
			clock := recorder.Holds.Clock()
			switch reply.Type {
			case command.ReplyMap:
				addPoolTimes(&reply, clock)
			case command.ReplyArray:
				for i := range reply.Elements {
					addPoolTimes(&reply.Elements[i], clock)
				}
			}
			return reply
		}
		return call, nil
	}
}

func addPoolTimes(pool *command.Reply, clock inspection.Clock) {
	add := func(row *command.Reply, name string) {
		setUnixTime(row, name+"_unix_ms", clock, command.Instant(numberIn(*row, name+"_ms")))
	}
	addToRows := func(list, name string) {
		rows := rowsIn(*pool, list)
		for i := range rows {
			add(&rows[i], name)
		}
	}
	add(pool, "now")
	add(pool, "last_lost")
	addToRows("workers", "since")
	addToRows("workers", "unhealthy_since")
	addToRows("parked_partitions", "since")
	addToRows("lost", "at")
	addToRows("lost_in_outages", "at")
}
