package replica

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestWatchdogLogsOnlyUnfinishedEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := make(logLines, 10)
		logger := slog.New(slog.NewTextHandler(lines, nil))
		var w watchdog
		for index := range uint64(3) {
			w.start(logger, index)
			time.Sleep(slowEntry - time.Second)
			w.stop(logger)
		}
		time.Sleep(time.Hour)
		w.start(logger, 42)
		if line := <-lines; !strings.Contains(line, "index=42") || !strings.Contains(line, "--until 41") {
			t.Errorf("while the entry runs: %s", line)
		}
		w.stop(logger)
		if line := <-lines; !strings.Contains(line, "WARN") || !strings.Contains(line, "index=42") {
			t.Errorf("after the entry: %s", line)
		}
	})
}
