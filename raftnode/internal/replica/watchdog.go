package replica

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"
)

// slowEntry is far more than the work budget allows an entry, even on a busy processor.
const slowEntry = 10 * time.Second

// watchdog logs the index of an entry that does not finish. Such an entry blocks everything that
// reads the machine, including status requests, so only the log can name it.
type watchdog struct {
	timer *time.Timer
	index atomic.Uint64
}

func (w *watchdog) start(logger *slog.Logger, index uint64) {
	w.index.Store(index)
	if w.timer != nil {
		w.timer.Reset(slowEntry)
		return
	}
	w.timer = time.AfterFunc(slowEntry, func() {
		index := w.index.Load()
		logger.Error("the state machine has not finished a log entry", "index", index,
			"after", slowEntry, "remedy", "if no node finishes it, "+remedyFor(index))
	})
}

func (w *watchdog) stop(logger *slog.Logger) {
	if !w.timer.Stop() {
		logger.Warn("the state machine has finished the slow log entry", "index", w.index.Load())
	}
}

// remedyFor tells an operator how to get past an entry that cannot be applied.
func remedyFor(index uint64) string {
	return fmt.Sprintf("start a build that fixes this bug, or start a new cluster with "+
		"coordd recover DIR --data-dir NEW --grant-after TTL --until %d", index-1)
}
