package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/stats"
	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/resp"
)

// growth measures how the cost of commands grows with the size of their data, compared with
// redis-server.
type growth struct {
	size, times, pipelined, rounds int
	atMost                         float64
}

func growthCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	g := &growth{}
	set.IntVar(&g.size, "size", 1000, "how many members or names the smaller collection has")
	set.IntVar(&g.times, "times", 10, "how much larger the other one is")
	set.IntVar(&g.pipelined, "pipelined", 2000, "number of commands per pipeline")
	set.IntVar(&g.rounds, "rounds", 15, "number of rounds; the median is reported")
	set.Float64Var(&g.atMost, "at-most", 3,
		"fail when the cost grows by this factor more than in Redis")
	return g.start
}

func (g *growth) start(ctx context.Context, s *setup) error {
	servers, err := s.start(ctx)
	if err != nil {
		return err
	}
	redis, err := cluster.StartRedis(ctx, s.group, s.work, "beside")
	if err != nil {
		return err
	}
	s.printf("\nµs a step, up to %d together, on %d and %d members or names:\n%-48s %15s %15s %7s\n",
		g.pipelined, g.size, g.size*g.times, "", "redis-server", "coordd", "factor")
	count := tally{}
	var conns [2]*resp.Conn
	for which, address := range []string{redis.Address, servers.Address} {
		if conns[which], err = resp.Dial(ctx, address); err != nil {
			return err
		}
		defer func() { _ = conns[which].Close() }()
	}
	for i, command := range growingCommands {
		costs, err := g.costs(conns, command, fmt.Sprintf("growth:%d:", i))
		if err != nil {
			return fmt.Errorf("%s: %w", command.step, err)
		}
		factor := growthFactor(costs[1]) / growthFactor(costs[0])
		if command.largest > 0 {
			command.step += fmt.Sprintf(" (up to %d)", command.largest)
		}
		s.printf("%-48s %7.1f %7.1f %7.1f %7.1f %7.1f\n", command.step, micros(costs[0][0]),
			micros(costs[0][1]), micros(costs[1][0]), micros(costs[1][1]), factor)
		count.add(factor <= g.atMost)
	}
	return count.end(s)
}

func growthFactor(costs [2]time.Duration) float64 { return float64(costs[1]) / float64(costs[0]) }

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// costs returns the median time of one step, by server and size. The four combinations alternate in
// each round, so that a slow period of the machine is not mistaken for growth.
func (g *growth) costs(
	conns [2]*resp.Conn, command growing, prefix string,
) (costs [2][2]time.Duration, err error) {
	sizes := [2]int{g.size, g.size * g.times}
	if command.largest > 0 && sizes[1] > command.largest {
		sizes = [2]int{max(1, command.largest/g.times), command.largest}
	}
	send := func(turn int, step string, count int) (took time.Duration) {
		if size := sizes[turn%2]; err == nil {
			took, err = pipelineSteps(conns[turn/2], step, fmt.Sprint(prefix, size, ":"), size, count)
		}
		return took / time.Duration(count)
	}
	steps := g.pipelined
	if command.few {
		steps = max(1, steps/500)
	}
	var took [4][]time.Duration
	for turn := range took {
		send(turn, command.fill, sizes[turn%2])
	}
	for range g.rounds {
		for turn := range took {
			took[turn] = append(took[turn], send(turn, command.step, steps))
		}
	}
	for turn := range took {
		costs[turn/2][turn%2] = stats.Median(took[turn])
		send(turn, "DEL @ @to", 1) // keep its garbage from slowing later steps
	}
	return costs, err
}

// pipelineSteps sends count steps, spread over the whole collection, and waits for all replies.
func pipelineSteps(conn *resp.Conn, step, key string, size, count int) (time.Duration, error) {
	var requests bytes.Buffer
	commands := strings.Split(strings.ReplaceAll(step, "@", key), ";")
	for i := range count {
		for _, command := range commands {
			command = strings.ReplaceAll(command, "#", strconv.Itoa(i*7919%size))
			requests.Write(resp.Command(strings.Fields(command)...))
		}
	}
	begun := time.Now()
	written := make(chan error, 1)
	go func() { written <- conn.Write(requests.Bytes()) }()
	for range count * len(commands) {
		answer, _, err := conn.Read()
		if err != nil {
			return 0, err
		}
		if answer.IsError() {
			return 0, fmt.Errorf("error reply: %s", answer)
		}
	}
	return time.Since(begun), <-written
}
