package native

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/tokenscale"
)

func TestTargetOfTokenRaise(t *testing.T) {
	const clock, refused = 22_000_000_000_000, 0
	for name, test := range map[string]struct {
		raise       tokenRaise
		clock, want uint64
	}{
		"clock":                 {tokenRaise{}, clock, clock},
		"early clock":           {tokenRaise{ahead: true}, 1e12, refused},
		"late clock":            {tokenRaise{ahead: true}, 1e14, refused},
		"number, early clock":   {tokenRaise{floor: 7}, 1e12, 1_000_007},
		"number at the clock":   {tokenRaise{floor: clock}, clock, clock + 1e6},
		"number ahead":          {tokenRaise{floor: clock + 1}, clock, refused},
		"number ahead, allowed": {tokenRaise{floor: clock + 1, ahead: true}, clock, clock + 1e6 + 1},
		"same cluster":          {tokenRaise{clusterID: "blue"}, clock, clock},
		"other cluster":         {tokenRaise{clusterID: "green"}, clock, refused},
	} {
		got, refusal := test.raise.chooseTarget(command.Map(text("cluster_id"), text("blue"),
			text("now_unix_ms"), command.Integer(tokenscale.Time(test.clock).UnixMilli())))
		if got != test.want || (refusal != nil) != (test.want == refused) {
			t.Errorf("%s: target %d, want %d; refusal %v", name, got, test.want, refusal)
		}
	}
}
