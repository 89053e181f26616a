package cli

import (
	"fmt"
	"io"
	"log/slog"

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

// Logger returns the logger of the process.
func (l *LogFlags) Logger(to io.Writer) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(l.level.Value)); err != nil {
		return nil, fmt.Errorf("log level %q: %w", l.level.Value, err)
	}
	l.threshold.Set(level)
	handlerOptions := &slog.HandlerOptions{Level: &l.threshold}
	if l.Format.Value == "json" {
		return slog.New(slog.NewJSONHandler(to, handlerOptions)), nil
	}
	return slog.New(slog.NewTextHandler(to, handlerOptions)), nil
}

// Silence turns logging off, unless a more verbose level than error was requested.
func (l *LogFlags) Silence() {
	if l.threshold.Level() == slog.LevelError {
		l.threshold.Set(slog.LevelError + 1)
	}
}
