package cli

import (
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/coordd/coordd/internal/logqueue"
	"github.com/coordd/coordd/internal/options"
)

// LogFlags are the logging flags. Logs always go to stderr, which leaves stdout to results.
type LogFlags struct {
	level  options.Choice
	Format options.Choice // text or json

	// threshold is the logger's current level; Silence raises it.
	threshold slog.LevelVar
}

// Declare adds the flags to a set, with a default level.
func (l *LogFlags) Declare(set *options.Set, level string) {
	l.level = options.Choice{Value: level, Of: []string{"debug", "info", "warn", "error"}}
	l.Format = options.Choice{Value: "text", Of: []string{"text", "json"}}
	set.Var(&l.level, "log-level", "minimum level that is logged")
	set.Var(&l.Format, "log-format", "format of the log on stderr")
}

// Logger returns the logger of a server process. From then on, a reader of stdout or stderr that is
// stuck or gone can neither block nor end the process.
func (l *LogFlags) Logger(env *Env) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(l.level.Value)); err != nil {
		return nil, fmt.Errorf("log level %q: %w", l.level.Value, err)
	}
	l.threshold.Set(level)
	handlerOptions := &slog.HandlerOptions{Level: &l.threshold}
	// Unlike signal.Ignore, this is not inherited by child processes.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	stdout, stderr, to := new(logqueue.Queue), new(logqueue.Queue), env.Stderr
	env.Stdout, env.Stderr = stdout.Writer(env.Stdout), stderr.Writer(to)
	env.queues = append(env.queues, stdout, stderr)
	if l.Format.Value == "json" {
		return stderr.Logger(slog.NewJSONHandler(to, handlerOptions)), nil
	}
	return stderr.Logger(slog.NewTextHandler(to, handlerOptions)), nil
}

// flushTimeout is how long a process that exits waits for the reader of each stream.
const flushTimeout = time.Second

// Flush waits briefly for output that is still queued.
func (e *Env) Flush() {
	for _, queue := range e.queues {
		queue.Flush(flushTimeout)
	}
}

// Silence turns logging off, unless a more verbose level than error was requested.
func (l *LogFlags) Silence() {
	if l.threshold.Level() == slog.LevelError {
		l.threshold.Set(slog.LevelError + 1)
	}
}
