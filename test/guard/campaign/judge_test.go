package campaign

import "testing"

func TestJudge(t *testing.T) {
	good := []entry{{1, "a", 0}, {1, "b", 1}, {3, "c", 2}}
	for name, history := range map[string]struct {
		entries     []entry
		writeResult []writeResult
		faults      int
	}{
		"in order": {good, []writeResult{
			{"a", done, true}, {"b", unknown, false}, {"d", refused, false}, {"e", unknown, false},
		}, 0},
		"a stale write":    {append(good[:3:3], entry{2, "d", 3}), nil, 1},
		"applied twice":    {append(good[:3:3], entry{3, "c", 3}), nil, 1},
		"an old state":     {append(good[:3:3], entry{3, "d", 2}), nil, 1},
		"done and missing": {good, []writeResult{{"d", done, false}}, 1},
		"refused, applied": {good, []writeResult{{"c", refused, false}}, 1},
		"not done":         {good, []writeResult{{"d", failed, true}}, 1},
		"failed, applied":  {good, []writeResult{{"c", failed, false}}, 1},
	} {
		if faults := judge(history.entries, history.writeResult); len(faults) != history.faults {
			t.Errorf("%s: %q", name, faults)
		}
	}
}
