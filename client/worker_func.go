package client

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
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
// it returns nil, it is not called again with that token.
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
	log := p.newWorkerLog(config)
	handler := &funcHandler{work: work, logger: log.Logger}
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
	work     func(ctx context.Context, partition int, token uint64) error
	logger   *slog.Logger
	returned sync.Map // by partition, a channel that is closed when its work has stopped
}

// OnAssigned implements PoolHandler.
func (f *funcHandler) OnAssigned(ctx context.Context, partition int, token uint64) {
	returned := make(chan struct{})
	f.returned.Store(partition, returned)
	go func() {
		defer close(returned)
		f.retry(ctx.Value(partitionKey{}).(*heldPartition).staying, partition, token)
	}()
}

// OnRevoked implements PoolHandler.
func (f *funcHandler) OnRevoked(_ context.Context, partition int, _ uint64) {
	returned, _ := f.returned.LoadAndDelete(partition)
	<-returned.(chan struct{})
}

func (f *funcHandler) retry(ctx context.Context, partition int, token uint64) {
	for limit := firstWorkPause; ctx.Err() == nil; limit = min(2*limit, maxWorkPause) {
		began := time.Now()
		err := f.work(ctx, partition, token)
		if err == nil || errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)) {
			return
		}
		f.logger.Error("the work for a partition failed", "partition", partition, "error", err)
		if time.Since(began) > maxWorkPause {
			limit = firstWorkPause
		}
		_ = wait(ctx, limit/2+rand.N(limit/2)) // the loop checks the context
	}
}
