package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/differential"
)

// sequencesPerScenario keeps the scenarios, which wait for each step, to a fraction of the run.
const sequencesPerScenario = 20

// compareScenarios plays the scenarios on both servers, and returns how many differ.
func (c *comparison) compareScenarios(
	ctx context.Context, s *setup, runner *differential.Runner, subject *cluster.Cluster,
) (differing int, err error) {
	nodes := []differential.Dial{dialer(subject.Address)}
	if subject.IsCoordd && len(subject.Nodes) > 0 {
		nodes = nil
		for _, node := range subject.Nodes {
			nodes = append(nodes, dialer(node.RedisAddr))
		}
	}
	count := c.sequences / sequencesPerScenario
	for _, scenario := range differential.Scenarios {
		before, repeated := differing, 0
		for number := c.first; number < c.first+count; number++ {
			played, err := runner.Play(ctx, scenario, nodes, c.seed, number)
			if err != nil {
				return 0, fmt.Errorf("%s, scenario %d: %w", scenario.Name, number, err)
			}
			repeated += played.Repeated
			if !played.Equal() {
				differing++
				s.printf("\nDIFFERENCE in %s, scenario %d\nredis-server:\n  %s\nthe other:\n  %s\n",
					scenario.Name, number,
					strings.Join(played.Oracle, "\n  "), strings.Join(played.Subject, "\n  "))
			}
		}
		s.printf("%d scenarios of %s, %d differ, %d ran again because the leader had changed\n",
			count, scenario.Name, differing-before, repeated)
	}
	return differing, nil
}
