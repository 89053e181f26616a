package logqueue

import (
	"context"
	"log/slog"
	"time"
)

// Logger returns a logger that passes its records to next through the queue.
func (q *Queue) Logger(next slog.Handler) *slog.Logger {
	return slog.New(&handler{queue: q, next: next})
}

// Wrap returns a logger that never blocks for long, and its queue. A logger that already has a
// queue is returned unchanged.
func Wrap(logger *slog.Logger) (*slog.Logger, *Queue) {
	if queued, ok := logger.Handler().(*handler); ok {
		return logger, queued.queue
	}
	queue := new(Queue)
	return queue.Logger(logger.Handler()), queue
}

type handler struct {
	queue *Queue
	next  slog.Handler
}

// Enabled implements slog.Handler.
func (h *handler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.next.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &handler{h.queue, h.next.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h *handler) WithGroup(name string) slog.Handler {
	return &handler{h.queue, h.next.WithGroup(name)}
}

// Handle implements slog.Handler.
func (h *handler) Handle(ctx context.Context, record slog.Record) error {
	record = record.Clone()
	h.queue.add(func() error {
		if err := h.next.Handle(ctx, record); err != nil {
			return err
		}
		h.reportDropped(ctx)
		return nil
	})
	return nil
}

// reportDropped logs how many lines were dropped since the last report. It waits for the last line
// in the queue, so that a destination that stays slow is not sent twice as many lines.
func (h *handler) reportDropped(ctx context.Context) {
	q := h.queue
	q.mu.Lock()
	last := len(q.lines) == 1
	q.mu.Unlock()
	dropped := q.Dropped()
	if !last || dropped == q.reported {
		return
	}
	report := slog.NewRecord(time.Now(), slog.LevelWarn,
		"log lines were dropped, because the log's reader was too slow or had gone", 0)
	report.AddAttrs(slog.Uint64("lines", dropped-q.reported))
	if h.next.Handle(ctx, report) == nil {
		q.reported = dropped
	}
}
