package logqueue

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// destination blocks while stuck is open, and fails with err.
type destination struct {
	strings.Builder
	stuck chan struct{}
	err   error
}

func (d *destination) Write(data []byte) (int, error) {
	if d.stuck != nil {
		<-d.stuck
	}
	if d.err != nil {
		return 0, d.err
	}
	return d.Builder.Write(data)
}

func TestStuckDestinationDelaysOneCallAndDropsOverflow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &destination{stuck: make(chan struct{})}
		logger, queue := Wrap(slog.New(slog.NewTextHandler(to, nil)))
		start := time.Now()
		for i := range maxLines + 7 {
			logger.With("i", i).Info("line")
		}
		if took := time.Since(start); took != maxWait || queue.Dropped() != 7 {
			t.Errorf("logging took %v and dropped %d lines", took, queue.Dropped())
		}
		queue.Flush(time.Second) // must return although the destination is stuck
		close(to.stuck)
		queue.Flush(time.Second)
		logger.Info("recovered")
		lines := strings.Split(strings.TrimSpace(to.String()), "\n")
		if len(lines) != maxLines+2 {
			t.Fatalf("%d lines were written, want %d", len(lines), maxLines+2)
		}
		for i, line := range lines[:maxLines] {
			if !strings.HasSuffix(line, fmt.Sprintf(" i=%d", i)) {
				t.Fatalf("line %d is %q", i, line)
			}
		}
		if !strings.HasSuffix(lines[maxLines], "lines=7") {
			t.Errorf("the report is %q", lines[maxLines])
		}
	})
}

func TestFailedWritesAreCountedAndReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &destination{err: syscall.EPIPE}
		logger, queue := Wrap(slog.New(slog.NewTextHandler(to, nil)))
		logger.Info("lost")
		if _, err := io.WriteString(queue.Writer(to), "lost\n"); err != nil {
			t.Error(err)
		}
		to.err = nil
		logger.Info("written")
		if queue.Dropped() != 2 || !strings.HasSuffix(to.String(), "lines=2\n") {
			t.Errorf("%d lines were dropped, and the log is %q", queue.Dropped(), to.String())
		}
	})
}

func TestDerivedLoggerKeepsItsQueue(t *testing.T) {
	logger, queue := Wrap(slog.New(slog.DiscardHandler))
	if _, again := Wrap(logger.With("node", 1).WithGroup("raft")); again != queue {
		t.Error("the logger got a second queue")
	}
}
