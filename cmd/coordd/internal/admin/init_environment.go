package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/access"
)

// envSyntax is a syntax of operator.env and app.env. No syntax suits all readers.
type envSyntax string

const (
	// envDefault suits a POSIX shell and systemd's EnvironmentFile. systemd logs and ignores an
	// assignment that begins with "export", and some libraries reject a line that assigns nothing. So
	// the last line is an export command to a shell, and an unused variable to the others.
	envDefault envSyntax = "default"
	// envExport begins each assignment with "export", like releases up to 0.7.
	envExport envSyntax = "export"
	// envPlain has only assignments.
	envPlain envSyntax = "plain"
	// envCommented is envDefault as release 0.9 wrote it. New files have no comment, because it breaks
	// "export $(xargs <app.env)".
	envCommented envSyntax = "commented"
)

var (
	// envSyntaxChoices lists the values of --env-syntax.
	envSyntaxChoices = []envSyntax{envDefault, envExport, envPlain}
	envSyntaxes      = []envSyntax{envDefault, envExport, envPlain, envCommented}
)

const (
	exportLine = "_COORDD_SHELL=1 export COORDD_ENDPOINTS COORDD_TLS_CA COORDD_USER COORDD_PASSWORD"

	redisURLVariable = "COORDD_REDIS_URL"
	// exportLineWithURL replaces exportLine in a file that has the URL. A second export line would
	// break scripts that delete the last line and expect only assignments to remain.
	exportLineWithURL = exportLine + " " + redisURLVariable
	// exportLineComment precedes exportLine in envCommented.
	exportLineComment = "# If a program rejects the next line, run coordd init with --env-syntax " +
		"plain or export."
)

// environment lists the assignments in operator.env or app.env, as NAME=VALUE with quoted values.
type environment []string

// newEnvironment returns the variables with which a user reaches the cluster. The password is empty
// if only its hash is known.
func newEnvironment(endpoints []string, authority string, user access.User) environment {
	return environment{
		"COORDD_ENDPOINTS=" + shellWord(strings.Join(endpoints, ",")),
		"COORDD_TLS_CA=" + shellWord(authority),
		"COORDD_USER=" + shellWord(user.Name),
		"COORDD_PASSWORD=" + shellWord(strings.Join(user.Passwords, "")),
	}
}

// withRedisURL returns a copy that also has the variable for Redis libraries.
func (e environment) withRedisURL(url string) environment {
	return append(slices.Clone(e), redisURLVariable+"="+shellWord(url))
}

// redisURL returns only the assignment of the variable for Redis libraries, if there is one.
func (e environment) redisURL() environment {
	return slices.DeleteFunc(slices.Clone(e), func(line string) bool { return !setsRedisURL(line) })
}

func (e environment) withoutRedisURL() environment {
	return slices.DeleteFunc(slices.Clone(e), setsRedisURL)
}

func (e environment) hasRedisURL() bool { return slices.ContainsFunc(e, setsRedisURL) }

func setsRedisURL(line string) bool { return strings.HasPrefix(line, redisURLVariable+"=") }

// The two ways to write an apostrophe within single quotes. systemd does not recognize an opening
// quote after the first.
const escapedApostrophe, quotedApostrophe = `'\''`, `'"'"'`

// text returns the content of a file.
func (e environment) text(syntax envSyntax) string {
	var text strings.Builder
	for _, assignment := range e {
		if syntax == envExport {
			fmt.Fprintf(&text, "export %s\n", assignment)
		} else {
			fmt.Fprintln(&text, strings.ReplaceAll(assignment, escapedApostrophe, quotedApostrophe))
		}
	}
	if syntax == envCommented {
		fmt.Fprintln(&text, exportLineComment)
	}
	if syntax == envDefault || syntax == envCommented {
		fmt.Fprintln(&text, e.lastLine())
	}
	return text.String()
}

// lastLine returns the line that exports the variables in a shell.
func (e environment) lastLine() string {
	if e.hasRedisURL() {
		return exportLineWithURL
	}
	return exportLine
}

// texts returns the content of a file in every syntax.
func (e environment) texts() (all []string) {
	for _, syntax := range envSyntaxes {
		all = append(all, e.text(syntax))
	}
	return all
}

// parseEnvironment is the inverse of text, also for a file whose last line was deleted or commented
// out in an editor. It returns any other line as if it were an assignment.
func parseEnvironment(text string) (e environment, syntax envSyntax) {
	var hasExportLine, hasComment, exported bool
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line = strings.TrimSpace(line)
		assignment, isExported := strings.CutPrefix(line, "export ")
		hasExportLine = hasExportLine || strings.HasPrefix(line, "_COORDD_SHELL=")
		switch {
		case line == exportLineComment:
			hasComment = true
		case line == "", strings.TrimLeft(line, "# ") == exportLine,
			strings.TrimLeft(line, "# ") == exportLineWithURL:
		default:
			e = append(e, strings.ReplaceAll(assignment, quotedApostrophe, escapedApostrophe))
			exported = exported || isExported
		}
	}
	switch {
	case hasExportLine && hasComment:
		return e, envCommented
	case hasExportLine:
		return e, envDefault
	case exported:
		return e, envExport
	}
	return e, envPlain
}
