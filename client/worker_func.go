package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// The pause after an error of Run's function doubles between these limits.
const (
	firstWorkPause = 100 * time.Millisecond
	maxWorkPause   = 10 * time.Second
)

// Run joins the pool, and calls work in a goroutine of its own for each partition that this worker
// owns. The context of work ends when the partition must move, with the cause [ErrMoving], or when
// it is lost. The partition is handed over after work has returned.
//
// If work fails earlier, Run logs the error and calls it again after a pause that grows to 10 s. If
// it returns nil, Run logs a warning and keeps the partition, but does not call work again with
// that token. [WorkerConfig.Health] lists the partitions of both kinds. The cluster shows how many
// functions have failed three times in a row, but only [WorkerConfig.Healthy] moves partitions.
//
// If work panics, Run ends the contexts of all partitions, and lets the panic end the process
// within 2 s. If all calls have returned by then, the other partitions move at once, and the one
// that panicked moves after the session's TTL. With [WorkerConfig.Grace], all are reserved instead.
//
// When ctx ends, Run hands all partitions over and returns nil. It waits out outages, and joins
// again after losing its session. It returns an error if the hand-over fails, if [Pool.Join] fails
// for a reason that a retry cannot fix, or if the worker ends as [Worker.Err] describes.
func (p *Pool) Run(
	ctx context.Context, config WorkerConfig,
	work func(ctx context.Context, partition int, token uint64) error,
) error {
	if work == nil {
		return errors.New("a worker needs a function to run for its partitions")
	}
	return p.runFunc(ctx, config, work, func(value any) { panic(value) })
}

// runFunc is Run with the function that continues a panic, which tests replace.
func (p *Pool) runFunc(
	ctx context.Context, config WorkerConfig,
	work func(ctx context.Context, partition int, token uint64) error, repanic func(any),
) (err error) {
	defer p.client.runs.add(ctx, "the worker of pool", p.name)()
	log := p.newWorkerLog(config)
	handler := &funcHandler{
		ctx: ctx, work: work, logger: log.Logger, health: cmp.Or(config.Health, &WorkerHealth{}),
		repanic: repanic, survived: make(chan struct{}),
	}
	defer func() {
		if handler.panicked.Load() {
			<-handler.survived // a return could end the process before the panic is printed
		}
		if handler.called.Load() {
			err = afterWork(err)
		}
	}()
	for attempt := 1; ; attempt++ {
		worker, err := p.Join(ctx, config, handler)
		switch {
		case err == nil:
			select {
			case <-worker.Done():
				return worker.Err()
			case <-ctx.Done():
				return worker.Leave(context.WithoutCancel(ctx))
			}
		case ctx.Err() != nil:
			return nil
		case p.client.ctx.Err() != nil:
			return ErrClosed
		case !isTemporary(err) && !errors.Is(err, ErrLost):
			return err
		}
		log.waiting(slog.LevelWarn, "cannot join the pool; retrying", "error", err)
		if pause(ctx, attempt) != nil {
			return nil
		}
	}
}

// funcHandler is the handler of Run.
type funcHandler struct {
	ctx      context.Context // of Run
	work     func(ctx context.Context, partition int, token uint64) error
	logger   *slog.Logger
	health   *WorkerHealth
	returned sync.Map // by partition, a channel that is closed when its work has stopped
	called   atomic.Bool

	panicked atomic.Bool
	repanic  func(any)
	survived chan struct{} // closed if repanic returns
}

// OnAssigned implements PoolHandler.
func (f *funcHandler) OnAssigned(ctx context.Context, partition int, token uint64) {
	h, returned := ctx.Value(partitionKey{}).(*heldPartition), make(chan struct{})
	f.returned.Store(partition, returned)
	go func() {
		defer func() {
			if value := recover(); value != nil {
				f.endAfterPanic(h, value, returned)
			} else {
				close(returned)
			}
		}()
		f.retry(h.staying, h.worker.Session(), partition, token)
	}()
}

// OnRevoked implements PoolHandler.
func (f *funcHandler) OnRevoked(_ context.Context, partition int, _ uint64) {
	returned, _ := f.returned.LoadAndDelete(partition)
	<-returned.(chan struct{})
	f.health.remove(partition)
}

func (f *funcHandler) retry(ctx context.Context, s *Session, partition int, token uint64) {
	var took time.Duration
	limit := firstWorkPause
	for s.err() == nil && ctx.Err() == nil && !f.panicked.Load() {
		f.called.Store(true)
		began, stop := time.Now(), f.health.expectRecovery(partition, took)
		err := f.work(ctx, partition, token)
		stop()
		took = time.Since(began)
		if err == nil && ctx.Err() == nil && f.ctx.Err() == nil {
			f.logger.Warn("the work for a partition returned nil early, and is not run again",
				"partition", partition)
			f.health.add(partition, ErrReturnedEarly)
		}
		if err == nil || errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)) {
			return
		}
		f.logger.Error("the work for a partition failed", "partition", partition, "error", err)
		f.health.add(partition, err)
		if took > maxWorkPause {
			limit = firstWorkPause
		}
		_ = wait(ctx, limit/2+rand.N(limit/2)) // the loop checks the context
		limit = min(2*limit, maxWorkPause)
	}
}
