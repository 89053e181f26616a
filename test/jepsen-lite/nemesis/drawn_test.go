//go:build integration

package nemesis

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

func TestDrawsCoverTargetsAndStrengths(t *testing.T) {
	env := &Env{Random: rand.New(rand.NewPCG(1, 1)), Hold: 4 * time.Hour}
	seen := map[string]int{}
	for range 18 {
		target, strength := drawn{least: time.Hour}.draw(env)
		seen[fmt.Sprint(target, int(strength.Hours()))]++
	}
	for _, target := range []string{theLeader, oneFollower, allNodes} {
		if seen[target+"1"] != 2 || seen[target+"2"] != 2 || seen[target+"3"] != 2 {
			t.Errorf("%s was not drawn twice with each part of the range: %v", target, seen)
		}
	}
}
