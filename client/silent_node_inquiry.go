package client

import (
	"context"
	"slices"
	"time"
)

// inquiry is the state of the questions about one period of silence.
type inquiry struct {
	client      *Client
	pause       time.Duration // after the next answer
	failed      []string      // the targets that were of no use
	failedDials int
	needless    bool // there has been a question, and the last one has not led to a move
}

// ask puts one question to another node, and leaves the nodes of the stuck connections if it says
// so. It returns the pause before the next question.
func (q *inquiry) ask(ctx context.Context, stuck []*connection) time.Duration {
	c, ours := q.client, stuck[0].lastReport()
	var report nodeInfo
	switch shared := c.established(); {
	case shared == nil: // the node of the next connection will be asked
	case slices.ContainsFunc(stuck, func(one *connection) bool {
		return !one.retired.Load() && one.lastReport().id == shared.lastReport().id
	}):
		q.needless = true
		// An interrupted question has cost a handshake too. After a reconnect, the next needs none.
		if report = q.askStandby(ctx, shared); report.id == "" && shared.alive() {
			q.failedDials++
			return min(c.silence.limit(ours, 1)<<min(q.failedDials-1, maxSilenceDoublings), maxSpread)
		}
	default:
		report = c.askNode(ctx, shared)
	}
	for _, one := range stuck {
		if node := one.lastReport(); one.isStuck() && report.advisesLeaving(node) {
			c.silence.leave(node.id)
			q.needless = false
		}
	}
	pause := q.pause
	q.pause = min(pause*3/2, maxQuestionPause)
	return pause + time.Duration(ours.connections)*delayPerConnection
}

// askStandby asks another node than that of the shared connection, and keeps the connection for the
// next question or a move. The report is zero if that fails.
func (q *inquiry) askStandby(ctx context.Context, shared *connection) (report nodeInfo) {
	c := q.client
	standby := c.silence.takeStandby()
	if standby != nil {
		report = c.askNode(ctx, standby)
	} else if standby = q.connect(ctx, shared); standby != nil {
		report = standby.node
	} else {
		return nodeInfo{}
	}
	if report.id == "" || report.id == shared.lastReport().id {
		q.failed = append(q.failed, standby.endpoint)
		standby.closeAndWait()
		return nodeInfo{}
	}
	standby.setReport(report)
	c.silence.setStandby(standby)
	return report
}

// connect does at most one handshake, with the next address that accepts a connection. The address
// of the shared connection counts only if it is the only one, which may be that of a balancer.
func (q *inquiry) connect(ctx context.Context, shared *connection) *connection {
	c := q.client
	var except []string
	if targets := c.endpoints.list().Len(); targets > 1 {
		if len(q.failed) >= targets-1 {
			q.failed = nil
		}
		except = append(slices.Clip(q.failed), shared.endpoint)
	}
	sameCluster := func(cluster clusterIdentity) error { // a question must not move the pin
		if cluster.id != shared.lastReport().cluster.id {
			return errOtherCluster
		}
		return nil
	}
	for attempt := range c.endpoints.attempts(ctx, except...) {
		opened, err := c.endpoints.handshake(ctx, attempt, sameCluster, c.pushed)
		if err != nil {
			q.failed = append(q.failed, attempt.Name)
		}
		if attempt.Err == nil || ctx.Err() != nil {
			return opened
		}
	}
	return nil
}

// askNode returns the report of a connection's node, which is zero if it gives none in time.
func (c *Client) askNode(ctx context.Context, to *connection) nodeInfo {
	if to.refusesInfo {
		return nodeInfo{}
	}
	ctx, cancel := context.WithTimeout(ctx, c.options.DialTimeout)
	defer cancel()
	info, _, _ := to.do(ctx, clusterIDRequest)
	return parseNodeInfo(info)
}
