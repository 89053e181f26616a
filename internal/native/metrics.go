package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// The limits of COORDD.METRICS's option WINDOW, in milliseconds.
const (
	MinMetricsWindow = int64(inspection.Points * inspection.SampleInterval / time.Millisecond)
	MaxMetricsWindow = int64(inspection.MaxWindow / time.Millisecond)
)

// parseMetrics parses COORDD.METRICS.
func parseMetrics(r request) (Call, *command.Reply) {
	window := MinMetricsWindow
	o := &options{command: "COORDD.METRICS", left: r.argv[1:]}
	for o.more() {
		if !o.milliseconds("window", "WINDOW", MinMetricsWindow, MaxMetricsWindow, &window) {
			o.unknown()
		}
	}
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		const interval = inspection.SampleInterval
		step := (milliseconds(window) / inspection.Points).Round(interval)
		// The last point contains the newest sample, and may be incomplete.
		end := time.Now().Truncate(interval).Add(step - interval).Truncate(step)
		reports := s.inspector.Gather(ctx, &inspection.Query{Step: step, End: end})
		var nodes []command.Reply
		for i := range reports {
			if len(reports[i].Series) == inspection.Points {
				nodes = append(nodes, s.resourcesReply(r.who.Account, &reports[i]))
			}
		}
		return command.Map(
			text("step_ms"), command.Integer(step.Milliseconds()),
			text("end_unix_ms"), command.Integer(end.UnixMilli()),
			text("sessions"), command.Integer(int64(s.inspector.ClientSessions())),
			text("missing_nodes"), missingNodes(reports),
			text("nodes"), command.Array(nodes...),
			text("points"), seriesReply(reports, end, step),
		)
	})}, o.problem()
}

func (s *Service) resourcesReply(viewer *Account, report *inspection.Report) command.Reply {
	resources := &report.Resources
	var certificates, quotas []command.Reply
	for _, certificate := range resources.Certificates {
		certificates = append(certificates, command.Map(
			text("flag"), text(certificate.Flag),
			text("expires_unix_ms"), command.Integer(certificate.Expires.UnixMilli()),
		))
	}
	for _, quota := range resources.Quotas {
		if s.MaySee(viewer, quota.User) {
			quotas = append(quotas, command.Map(
				text("user"), text(quota.User),
				text("resource"), text(quota.Resource),
				text("used"), command.Integer(int64(quota.Used)),
				text("limit"), command.Integer(int64(quota.Limit)),
			))
		}
	}
	var syncs inspection.Histogram
	for i := range report.Series {
		for bucket, count := range report.Series[i].Sync {
			syncs[bucket] += count
		}
	}
	return command.Map(
		text("node_id"), text(report.NodeID),
		text("state_memory_bytes"), command.Integer(resources.StateMemory),
		text("max_state_memory_bytes"), command.Integer(resources.MaxStateMemory),
		text("process_memory_bytes"), command.Integer(resources.ProcessMemory),
		text("disk_free_bytes"), command.Integer(resources.DiskFree),
		text("disk_total_bytes"), command.Integer(resources.DiskTotal),
		text("disk_sync_p99_us"), command.Integer(syncs.Quantile(0.99).Microseconds()),
		text("connections"), command.Integer(int64(resources.Connections)),
		text("certificates"), command.Array(certificates...),
		text("quotas"), command.Array(quotas...),
	)
}

// seriesReply merges the members' series. Only leaders measure commits, and each node counts the
// conflicts of its own clients, so those are summed. All nodes apply the same log, so the other
// counts come from one: the leader of that time if possible, because it never has to catch up.
func seriesReply(reports []inspection.Report, end time.Time, step time.Duration) command.Reply {
	var rows []command.Reply
	for i := range inspection.Points {
		var best inspection.Point
		var commits inspection.Histogram
		var conflicts int64
		for r := range reports {
			if len(reports[r].Series) != inspection.Points {
				continue
			}
			point := &reports[r].Series[i]
			conflicts += point.Conflicts
			for bucket, count := range point.Commit {
				commits[bucket] += count
			}
			if more := point.Commit.Count() - best.Commit.Count(); more > 0 ||
				more == 0 && point.Span > best.Span {
				best = *point
			}
		}
		if best.Span == 0 {
			continue
		}
		at := end.Add(-time.Duration(inspection.Points-1-i) * step)
		rows = append(rows, command.Map(
			text("end_unix_ms"), command.Integer(at.UnixMilli()),
			text("span_ms"), command.Integer(max(best.Span.Milliseconds(), 1)),
			text("commands"), command.Integer(best.Commands),
			text("grants"), command.Integer(best.Grants),
			text("queued"), command.Integer(best.Queued),
			text("losses"), command.Integer(best.Losses),
			text("conflicts"), command.Integer(conflicts),
			text("commits"), command.Integer(commits.Count()),
			text("commit_p50_us"), command.Integer(commits.Quantile(0.5).Microseconds()),
			text("commit_p99_us"), command.Integer(commits.Quantile(0.99).Microseconds()),
			text("state_memory_bytes"), command.Integer(best.Memory),
		))
	}
	return command.Array(rows...)
}

// inspect connects the service to the node's inspection.
func (s *Service) inspect() {
	s.inspector, s.scanning = s.node.Inspection(), make(chan struct{}, 1)
	s.recorder = s.inspector.Recorder()
	s.recorder.SetQuotas(func() (quotas []inspection.Quota) {
		for _, used := range s.Usage() {
			quotas = append(quotas, inspection.Quota{
				User: used.User, Resource: used.What, Used: used.Have, Limit: used.Limit,
			})
		}
		return quotas
	})
}
