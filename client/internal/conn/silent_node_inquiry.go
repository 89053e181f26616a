package conn

import (
	"context"
	"slices"
	"time"
)

// inquiry is the state of the questions about one period of silence.
type inquiry struct {
	manager     *Manager
	pause       time.Duration // after the next answer
	failed      []string      // the targets that were of no use
	failedDials int
	needless    bool // there has been a question, and the last one has not led to a move
}

// ask puts one question to another node, and leaves the nodes of the stuck connections if it says
// so. It returns the pause before the next question.
func (q *inquiry) ask(ctx context.Context, stuck []*Conn) time.Duration {
	m, ours := q.manager, stuck[0].lastReport()
	var report nodeInfo
	switch shared := m.Current(); {
	case shared == nil: // the node of the next connection will be asked
	case slices.ContainsFunc(stuck, func(one *Conn) bool {
		return !one.retired.Load() && one.lastReport().id == shared.lastReport().id
	}):
		q.needless = true
		// An interrupted question has cost a handshake too. After a reconnect, the next needs none.
		if report = q.askStandby(ctx, shared); report.id == "" && shared.Alive() {
			q.failedDials++
			return min(m.silence.limit(ours, 1)<<min(q.failedDials-1, maxSilenceDoublings), maxSpread)
		}
	default:
		report = m.askNode(ctx, shared)
	}
	for _, one := range stuck {
		if node := one.lastReport(); one.isStuck() && report.advisesLeaving(node) {
			m.silence.leave(node.id)
			q.needless = false
		}
	}
	pause := q.pause
	q.pause = min(pause*3/2, maxQuestionPause)
	return pause + time.Duration(ours.connections)*delayPerConnection
}

// askStandby asks another node than that of the shared connection, and keeps the connection for the
// next question or a move. The report is zero if that fails.
func (q *inquiry) askStandby(ctx context.Context, shared *Conn) (report nodeInfo) {
	m := q.manager
	standby := m.silence.takeStandby()
	if standby != nil {
		report = m.askNode(ctx, standby)
	} else if standby = q.connect(ctx, shared); standby != nil {
		report = standby.node
	} else {
		return nodeInfo{}
	}
	if report.id == "" || report.id == shared.lastReport().id {
		q.failed = append(q.failed, standby.endpoint)
		standby.Close()
		return nodeInfo{}
	}
	standby.setReport(report)
	m.silence.setStandby(standby)
	return report
}

// connect does at most one handshake, with the next address that accepts a connection. The address
// of the shared connection counts only if it is the only one, which may be that of a balancer.
func (q *inquiry) connect(ctx context.Context, shared *Conn) *Conn {
	m := q.manager
	var except []string
	if targets := m.endpoints.targets.Len(); targets > 1 {
		if len(q.failed) >= targets-1 {
			q.failed = nil
		}
		except = append(slices.Clip(q.failed), shared.endpoint)
	}
	sameCluster := func(cluster clusterIdentity) error { // a question must not move the pin
		if cluster.id != shared.lastReport().cluster.id {
			return ErrOtherCluster
		}
		return nil
	}
	for attempt := range m.endpoints.attempts(ctx, except...) {
		opened, err := m.endpoints.handshake(ctx, attempt, sameCluster, m.config.Pushed)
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
func (m *Manager) askNode(ctx context.Context, to *Conn) nodeInfo {
	if to.refusesInfo {
		return nodeInfo{}
	}
	ctx, cancel := context.WithTimeout(ctx, m.config.DialTimeout)
	defer cancel()
	info, _, _ := to.Do(ctx, clusterIDRequest)
	return parseNodeInfo(info)
}
