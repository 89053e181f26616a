package native

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

func TestAgesInPoolsIncludeOutages(t *testing.T) {
	const offset, outage = 1_800_000_000_000, 72_000
	clock := inspection.Clock{{From: 1, Offset: offset}, {From: 5000, Offset: offset + outage}}
	before := command.Integer(4000)
	row := func(field string) command.Reply { return command.Array(command.Map(text(field), before)) }
	pool := command.Map(text("now_ms"), command.Integer(9000), text("last_lost_ms"), before,
		text("workers"), row("unhealthy_since_ms"), text("parked_partitions"), row("since_ms"),
		text("lost"), row("at_ms"), text("lost_in_outages"), row("at_ms"))
	addPoolTimes(&pool, clock)
	for name, at := range map[string]int64{
		"last death": numberIn(pool, "last_lost_unix_ms"),
		"unhealthy":  numberIn(rowsIn(pool, "workers")[0], "unhealthy_since_unix_ms"),
		"parked":     numberIn(rowsIn(pool, "parked_partitions")[0], "since_unix_ms"),
		"death":      numberIn(rowsIn(pool, "lost")[0], "at_unix_ms"),
		"cut off":    numberIn(rowsIn(pool, "lost_in_outages")[0], "at_unix_ms"),
	} {
		if age := numberIn(pool, "now_unix_ms") - at; age != 5000+outage {
			t.Errorf("%s: the age is %d ms", name, age)
		}
	}
}
