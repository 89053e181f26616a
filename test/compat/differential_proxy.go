package main

import (
	"context"
	"strconv"
	"time"

	"github.com/coordd/coordd/test/compat/cluster"
)

// throughProxy compares a redis-server behind "coordd proxy" with a plain one, with no allowed
// differences: while coordd serves a move of other names, and after all its nodes are killed.
func (c *comparison) throughProxy(ctx context.Context, s *setup, oracle string) error {
	behind, err := cluster.StartRedis(ctx, s.group, s.work, "behind")
	if err != nil {
		return err
	}
	m, err := s.startMove(ctx, "redis://"+behind.Address, "--prefix", "moved:")
	if err != nil {
		return err
	}
	if _, err := m.Switch(ctx, "take"); err != nil {
		return err
	}
	for round, state := range []string{"running", "stopped"} {
		s.printf("\nthrough the proxy, with coordd %s:\n", state)
		began, campaign := time.Now(), c.campaign(s, oracle, m.proxy.Address)
		campaign.Runner.Allowed = nil
		campaign.Runner.RunID += strconv.Itoa(round)
		report, err := campaign.Run(ctx)
		if err != nil {
			return err
		}
		if err := c.report(s, report, time.Since(began)); err != nil {
			return err
		}
		for _, node := range m.cluster.Nodes {
			node.Kill()
		}
	}
	return nil
}
