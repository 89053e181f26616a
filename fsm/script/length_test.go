package script_test

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/script"
)

// powersOfTwo returns the fields of a table constructor with the keys 1, 2, 4, … 2^highest.
func powersOfTwo(highest int) (fields string) {
	for i := range highest + 1 {
		fields += fmt.Sprintf("[%d] = 1, ", uint64(1)<<i)
	}
	return fields
}

func TestLengthEndsWhenIndexOverflows(t *testing.T) {
	table := "local t = {[0] = 1, " + powersOfTwo(62) + "[-9223372036854775808] = 1} return "
	for _, length := range []string{"#t", "table.getn(t)", "#table.concat(t)", "#{unpack(t)}"} {
		for _, budget := range []script.Budget{script.WholeBudget, extendedBudget} {
			if reply := script.Run(compile(t, table+length), nil, nil, nil, budget); reply.Integer != 2 {
				t.Errorf("%s is %d %s, want 2", length, reply.Integer, reply.Text)
			}
		}
	}
}
