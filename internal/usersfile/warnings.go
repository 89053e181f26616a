package usersfile

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"unicode"

	"github.com/coordd/coordd/internal/options"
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
// returns "". Such lines get their narrowest meaning, because a guess could grant more. The result
// never quotes a password.
func ambiguityOf(line string) string {
	word, text := cutWord(line)
	if word != "limit" {
		user, err := parseUserLine(line)
		if err != nil {
			return ""
		}
		if isRedisRule(line) {
			return "no client can log in with this line, because " + redisRuleAdvice
		}
		return ambiguityOfUser(user.Name, strings.Join(user.Passwords, ""))
	}
	limit, err := parseLimit(text)
	if err != nil || limit.kind != "names" && limit.kind != "channels" {
		return ""
	}
	if _, unclear := limitWords(text); unclear != "" {
		return fmt.Sprintf("%q is read as a prefix, and ordinary words after it are ignored; a comment "+
			"begins with # and a space, and such a prefix belongs on its own line", unclear)
	}
	for _, prefix := range limit.values {
		switch {
		case strings.Contains(prefix, "*"):
			return fmt.Sprintf("the * in %q is not a wildcard; write the prefix without it, or set "+
				"patterns with coordd users", prefix)
		case strings.Contains(prefix, ","):
			return fmt.Sprintf("the comma in %q is part of the prefix; separate prefixes with "+
				"spaces", prefix)
		case strings.ContainsAny(prefix, quotes) || strings.ContainsFunc(prefix, isInvisible):
			return fmt.Sprintf("quotes and invisible characters are part of the prefix %+q", prefix)
		}
	}
	return ""
}

const quotes = `"'“”‘’`

func isInvisible(r rune) bool { return !unicode.IsPrint(r) }

func ambiguityOfUser(name, password string) string {
	words := strings.Fields(password)
	switch {
	case len(words) > 1 && slices.ContainsFunc(words[1:], resemblesComment):
		return "the password includes #, // or ; and the text after it; put comments on their own lines"
	case strings.TrimSpace(name) != name || strings.TrimSpace(password) != password:
		return "the spaces beside the colon are part of the name or the password"
	case strings.IndexAny(name, quotes) == 0 || strings.IndexAny(password, quotes) == 0:
		return "quotes are part of the name or the password"
	case strings.ContainsFunc(name+password, isInvisible):
		return "the name or the password includes an invisible character"
	}
	return ""
}
