package users

import (
	"fmt"
	"log/slog"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/options"
)

// Warn logs the lines of the file that are valid but probably not what the operator intended.
func (s Sources) Warn(logger *slog.Logger) {
	if s.File == "" {
		return
	}
	content, err := options.ReadText(s.File, maxFileBytes)
	if err != nil {
		return // readFile reports it
	}
	for i, line := range strings.Split(content, "\n") {
		if reason := ambiguityOf(strings.TrimSpace(line)); reason != "" {
			logger.Warn("a line of the users file may not mean what you intend",
				"file", s.File, "line", i+1, "reason", reason)
		}
	}
}

// ambiguityOf explains how a valid line of the users file differs from its likely intention, or
// returns "". Such lines keep their literal meaning, because a guess could grant more. The result
// never quotes a password.
func ambiguityOf(line string) string {
	text, isLimit := strings.CutPrefix(line, "limit ")
	if !isLimit {
		user, err := parseUserLine(line)
		password := strings.Join(user.Passwords, "")
		if err == nil && (strings.Contains(password, " #") || strings.Contains(password, "\t#")) {
			return "the password includes # and the text after it; put comments on their own lines"
		}
		return ""
	}
	limit, err := parseLimit(text)
	if err != nil || limit.kind != "names" && limit.kind != "channels" {
		return ""
	}
	for i, prefix := range limit.values {
		switch {
		case strings.HasSuffix(prefix, "*"):
			return fmt.Sprintf("the * in %q is not a wildcard; write the prefix without it", prefix)
		case strings.Contains(prefix, ","):
			return fmt.Sprintf("the comma in %q is part of the prefix; separate prefixes with "+
				"spaces", prefix)
		case i > 0 && strings.HasPrefix(prefix, "#"):
			return fmt.Sprintf("%q and the words after it are prefixes; a comment begins with # "+
				"and a space", prefix)
		}
	}
	return ""
}
