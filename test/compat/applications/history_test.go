package applications

import (
	"strings"
	"testing"
)

func TestJudge(t *testing.T) {
	for history, problems := range map[string]int{
		"a enter moved:x,a exit moved:x,b enter moved:x":              0,
		"- down coordd,a enter moved:x,b enter moved:x":               1,
		"a acquired moved:x,b acquired moved:x":                       1,
		"a acquired outside:x,- down redis,b acquired outside:x":      0,
		"- down redis,a acquired out:x,b acquired out:x,a held out:x": 1,
		"- down redis,a lost added:x":                                 1,
		"- down coordd,a lost outside:x":                              1,
		"- down redis,- up redis,a lost outside:x":                    1,
		"b done 1,a queued 1,a queued 2,- down redis,a queued 3":      1,
	} {
		events := parseHistory("app " + strings.ReplaceAll(history, ",", "\napp ") + "\n")
		if v := judge(events, len(events)); len(v.violations)+len(v.unfinished) != problems {
			t.Errorf("%s: got %+v, want %d problems", history, v, problems)
		}
	}
}
