package resp

import (
	"testing"

	"github.com/coordd/coordd/fsm"
)

// MOVE.CONFINE must never widen the rights of a user.
func TestIntersectPrefixes(t *testing.T) {
	lists := [][]string{nil, {""}, {"a"}, {"ab"}, {"ab", "b"}, {"a", "ba"}}
	for _, a := range lists {
		for _, b := range lists {
			both := intersectPrefixes(a, b)
			for _, name := range []string{"", "a", "ab", "abc", "ac", "b", "ba", "c"} {
				want := fsm.StartsWithAny(name, a) && fsm.StartsWithAny(name, b)
				if fsm.StartsWithAny(name, both) != want {
					t.Errorf("%q and %q give %q, which is wrong for %q", a, b, both, name)
				}
			}
		}
	}
}
