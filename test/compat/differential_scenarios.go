package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/differential"
)

// sequencesPerScenario keeps the scenarios, which wait for each step, to a fraction of the run.
const sequencesPerScenario = 20

// compareScenarios plays the scenarios on both servers, and returns how many differ.
func (c *comparison) compareScenarios(
	ctx context.Context, s *setup, oracle string, subject *cluster.Cluster,
) (differing int, err error) {
	nodes := []differential.Dial{dialer(subject.Address)}
	if subject.IsCoordd && len(subject.Nodes) > 0 {
		nodes = nil
		for _, node := range subject.Nodes {
			nodes = append(nodes, dialer(node.RedisAddr))
		}
	}
	run, count := strconv.FormatInt(time.Now().UnixMilli(), 36), c.sequences/sequencesPerScenario
	for kind, scenario := range differential.Scenarios {
		before := differing
		for number := c.first; number < c.first+count; number++ {
			var transcripts [2][]string
			for i, server := range [][]differential.Dial{{dialer(oracle)}, nodes} {
				random := rand.New(rand.NewPCG(c.seed, number))
				prefix := fmt.Sprintf("s%s:%d:%d:", run, kind, number)
				if transcripts[i], err = scenario.Play(ctx, server, random, prefix); err != nil {
					return 0, fmt.Errorf("%s, scenario %d: %w", scenario.Name, number, err)
				}
			}
			if !slices.Equal(transcripts[0], transcripts[1]) {
				differing++
				s.printf("\nDIFFERENCE in %s, scenario %d\nredis-server:\n  %s\nthe other:\n  %s\n",
					scenario.Name, number,
					strings.Join(transcripts[0], "\n  "), strings.Join(transcripts[1], "\n  "))
			}
		}
		s.printf("%d scenarios of %s, %d differ\n", count, scenario.Name, differing-before)
	}
	return differing, nil
}
