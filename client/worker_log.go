package client

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	slowCall        = 10 * time.Second // a longer wait for the application is logged
	waitLogInterval = time.Minute      // between two lines about the same wait
)

// workerLog reports why a worker does not serve.
type workerLog struct {
	*slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time // by message
}

func (p *Pool) newWorkerLog(config WorkerConfig) *workerLog {
	logger := cmp.Or(config.Logger, p.client.options.Logger, slog.Default())
	return &workerLog{
		Logger: logger.With("pool", p.name, "worker", config.ID), logged: map[string]time.Time{},
	}
}

// waiting logs a message unless it was logged within waitLogInterval.
func (l *workerLog) waiting(level slog.Level, message string, args ...any) {
	l.mu.Lock()
	due := time.Since(l.logged[message]) >= waitLogInterval
	if due {
		l.logged[message] = time.Now()
	}
	l.mu.Unlock()
	if due {
		l.Log(context.Background(), level, message, args...)
	}
}

// logSlowCalls reports the calls that keep partitions from being served, until stop is closed.
func (w *Worker) logSlowCalls(stop <-chan struct{}) {
	ticker := time.NewTicker(slowCall / 4)
	defer ticker.Stop()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		for call, partitions := range w.slowCalls() {
			w.log.waiting(slog.LevelWarn, "waiting for "+call+" to return",
				"partitions", len(partitions), "first", slices.Min(partitions))
		}
	}
}

// slowCalls returns the partitions that have waited for slowCall, by what they wait for.
func (w *Worker) slowCalls() map[string][]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	slow := map[string][]int{}
	for partition, h := range w.held {
		call := "OnRevoked"
		switch {
		case h.phase == phaseServing || time.Since(h.since) < slowCall || w.preparing[partition] != nil:
			continue
		case h.phase == phasePreparing:
			call = "OnAssigned"
		case h.working > 0:
			call = "the function of Do"
		case w.runsFunc():
			call = "the function of Run"
		}
		slow[call] = append(slow[call], partition)
	}
	for partition, p := range w.preparing {
		if !p.ended.IsZero() && time.Since(p.ended) >= slowCall {
			const call = "OnPrepare or OnDiscard"
			slow[call] = append(slow[call], partition)
		}
	}
	return slow
}

func (w *Worker) runsFunc() bool {
	_, is := w.handler.(*funcHandler)
	return is
}
